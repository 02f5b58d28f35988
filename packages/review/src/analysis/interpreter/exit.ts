/** Ends a path at a call such as `process.exit()`. It leaves its functions as an exception does. */
import type { Fn } from '../../syntax/code.ts';
import { walk } from '../../syntax/walk.ts';
import { exitOf } from '../symbols/exits.ts';
import { compare, decide } from '../values/branches.ts';
import type { Event } from '../values/event.ts';
import { amountOf } from '../values/expiry-amount.ts';
import type { Outcome } from '../values/outcome.ts';
import { answered, events, type Scope, type State } from '../values/scope.ts';
import { NULL, truth, type Value } from '../values/value.ts';
import type { Interpreter, Path } from './interpreter.ts';
import type { Attempt, Invocation } from './invocation.ts';
import { stopped } from './stops.ts';

const mayBeRefused = (all: readonly Event[]): boolean =>
  all.some((event) => event.what === 'enter' || (event.what === 'acquire' && event.got !== 'yes'));

const ACQUIRED = 1;
export const RELEASED = 2;

/** How far the furthest of these paths gets with a lock or a permit. */
export function progressOf(paths: readonly Path[]): number {
  return paths.reduce((most, { events }) => {
    const at = events.findIndex(({ what }) => what === 'acquire' || what === 'enter');
    if (at < 0) return most;
    return Math.max(most, events.slice(at).some(({ what }) => what === 'delete') ? RELEASED : ACQUIRED);
  }, 0);
}

export function exitCall(invocation: Invocation): Attempt {
  const { interpreter, call, state, scope } = invocation;
  const exit = exitOf(call, scope, interpreter.symbols);
  if (exit === undefined) return undefined;
  if (interpreter.passesEarlyExits && !mayBeRefused(events(state))) return undefined;
  const { line } = call;
  const halted = state.halted || exit === 'halts';
  const value: Value = { is: 'exit', line, fails: reportsFailure(invocation) };
  return [{ how: 'throw', value, state: { ...stopped(interpreter, line, state, scope), halted } }];
}

const ALWAYS_FAILS = /^(abort|panic|fatal|failfast)/i;
/** The name of a constant. A variable such as `errorCode` may well be 0. */
const FAILURE = /\b(EXIT_FAILURE|EX_(?!OK)[A-Z]+)$|^[A-Z]\w*\.(Fail(ed|ure)|Error|FAIL(ED|URE)|ERROR)$/;

/** Whether the exit is known to report a failure. */
function reportsFailure({ call, args, state, scope }: Invocation): boolean {
  if (ALWAYS_FAILS.test(call.name)) return true;
  const status = args[0]?.value ?? NULL;
  const { language } = scope.unit;
  if (status.is === 'unknown') return FAILURE.test(status.name) || isKnownNonZero(status, state);
  // Ruby's `exit(true)` is a success.
  if (status.is === 'constant' && typeof status.value === 'boolean')
    return status.value !== (language === 'ruby');
  // PHP prints a string and exits with 0, whereas Python exits with 1.
  const isNumber = status.is === 'constant' && typeof status.value === 'number';
  return (isNumber || language === 'python') && truth(status) === true;
}

/** It is `status || 1`, or the path has passed `if (status)` or `if (status != 0)`. */
function isKnownNonZero(status: Value, state: State): boolean {
  if (amountOf(status) === 'positive') return true;
  return [...decide(status), ...(compare('!=', status, { is: 'constant', value: 0 }) ?? [])].some(
    ({ yes, fact }) =>
      yes && fact !== undefined && truth(answered(state, fact.name) ?? status) === fact.holds,
  );
}

/** In nodes. A larger function is a program of its own, which would use up its caller's budget. */
const MAX_HELPER_SIZE = 240;

/** Whether the function is a helper whose last statement is an exit, as `shutdown()` is. */
export function endsWithExit({ symbols }: Interpreter, fn: Fn, caller: Scope): boolean {
  const last = fn.body.is === 'block' ? fn.body.items.at(-1) : fn.body;
  const scope: Scope = { id: 0, fn, unit: fn.unit, callLine: fn.line, depth: caller.depth + 1 };
  if (last?.is !== 'call' || exitOf(last, scope, symbols) === undefined) return false;
  let size = 0;
  walk(fn.body, () => size++);
  return size < MAX_HELPER_SIZE;
}

/** A callback that does nothing but clean up and exit is a handler, as for a signal, so its caller goes on. */
export function unlessHandler(outcomes: Outcome[], before: State): Outcome[] {
  const isHandler = outcomes.every(
    ({ value, state }) =>
      value.is === 'exit' &&
      !events(state)
        .slice(events(before).length)
        .some(({ what }) => what === 'acquire'),
  );
  return isHandler
    ? outcomes.map(({ state }) => ({ how: 'on', value: NULL, state: { ...state, halted: before.halted } }))
    : outcomes;
}
