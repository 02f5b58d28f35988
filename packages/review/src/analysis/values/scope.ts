/** Scopes and path state. Both are immutable, because a path may fork. */
import type { Class, Code, Fn, Unit } from '../../syntax/code.ts';
import type { Event } from './event.ts';
import { type Arg, shapeOf, type Value } from './value.ts';

/** A call frame. */
export interface Scope {
  readonly id: number;
  readonly fn: Fn;
  readonly unit: Unit;
  /** The enclosing lexical scope. */
  readonly outer?: Scope;
  /** The caller. */
  readonly caller?: Scope;
  readonly callLine: number;
  readonly depth: number;
  readonly self?: Value;
  readonly class?: Class;
  /** What `yield` runs. */
  readonly block?: Value;
  /** The identifiers in the first argument of the call. */
  readonly keyName?: string;
  /** The arguments of the call. */
  readonly args?: readonly Arg[];
}

interface Variable {
  readonly key: string;
  readonly value: Value;
  readonly before: Variable | undefined;
  readonly fingerprint: number;
}

interface Step {
  readonly event: Event;
  readonly before: Step | undefined;
  /** A fingerprint of the lock-related events. */
  readonly fingerprint: number;
}

interface Deferred {
  readonly scope: number;
  readonly call: Code;
  readonly before: Deferred | undefined;
}

export interface State {
  readonly variables: Variable | undefined;
  readonly steps: Step | undefined;
  readonly deferred: Deferred | undefined;
  /** Something has gone wrong on this path: a call threw, or a result was an error. */
  readonly failed: boolean;
  /** The current pipeline or, if `atomic`, transaction. */
  readonly group:
    | { readonly id: number; readonly atomic: boolean; readonly replies: readonly Value[] }
    | undefined;
  /** Runs repeatedly or concurrently. */
  readonly isConcurrent: boolean;
  /** The process has ended. The path still visits the cleanup that this skips, which shows how a lock is used. */
  readonly halted: boolean;
  /** A fingerprint of the assignments that may decide an expiry. Paths that differ in it are never merged. */
  readonly expiries?: number;
  /** The step budget ran out or a promise stays pending, so the rest of the path is not known. */
  readonly truncated?: boolean;
}

export const START: State = {
  variables: undefined,
  steps: undefined,
  deferred: undefined,
  failed: false,
  group: undefined,
  isConcurrent: false,
  halted: false,
};

function mix(fingerprint: number, text: string): number {
  let sum = fingerprint;
  for (let i = 0; i < text.length; i++) sum = (Math.imul(sum, 31) + text.charCodeAt(i)) | 0;
  return sum;
}

export function set(state: State, key: string, value: Value): State {
  const signature = `${key}=${shapeOf(value)}`;
  const before = state.variables;
  return {
    ...state,
    variables: { key, value, before, fingerprint: mix(before?.fingerprint ?? 7, signature) },
  };
}

export function withExpiry(state: State, value: Value): State {
  return { ...state, expiries: mix(state.expiries ?? 7, shapeOf(value)) };
}

export function get(state: State, key: string): Value | undefined {
  for (let one = state.variables; one !== undefined; one = one.before) if (one.key === key) return one.value;
  return undefined;
}

/** The earlier outcome of the same condition in this loop iteration. */
export function answered(state: State, fact: string): Value | undefined {
  for (let one = state.variables; one !== undefined && one.key !== ROUND; one = one.before)
    if (one.key === `? ${fact}`) return one.value;
  return undefined;
}
const ROUND = 'round';

export function nextRound(state: State): State {
  return state.variables?.key === ROUND ? state : set(state, ROUND, { is: 'constant', value: null });
}

export const NO_EVENTS = 7;
const QUIET = new Set<Event['what']>(['work', 'wait', 'may-stop']);

const branchOf = (event: Event): boolean | '' =>
  'same' in event ? event.same : 'isLate' in event ? event.isLate : '';

/** Paths that differ only in `quiet` events may be merged. */
export function note(state: State, event: Event, quiet: boolean): State {
  const before = state.steps;
  const { what, key, line } = event;
  const signature =
    quiet || QUIET.has(what)
      ? ''
      : `${what}${key}${line}${'got' in event ? event.got + event.timeout : ''}${branchOf(event)}`;
  return {
    ...state,
    steps: {
      event,
      before,
      fingerprint:
        signature === ''
          ? (before?.fingerprint ?? NO_EVENTS)
          : mix(before?.fingerprint ?? NO_EVENTS, signature),
    },
  };
}

export function fingerprint({ variables, steps, failed, halted }: State): string {
  return `${variables?.fingerprint} ${steps?.fingerprint} ${failed} ${halted}`;
}

export function events(state: State): Event[] {
  const all: Event[] = [];
  for (let step = state.steps; step !== undefined; step = step.before) all.push(step.event);
  return all.reverse();
}
