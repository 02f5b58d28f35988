/** JavaScript's promises. The analysis has no `await`, so a promise evaluates to what it settles with. */

import { callStack } from './event.ts';
import type { Interpreter } from './interpreter.ts';
import { invokeValue } from './invoke.ts';
import type { Outcome } from './outcome.ts';
import { events, get, type Scope, type State, set } from './scope.ts';
import { successAfterError } from './tries.ts';
import { type Arg, unknown, type Value } from './value.ts';

type Settler = Extract<Value, { is: 'settler' }>;

/** A promise that only a timer settles, by rejecting it. */
const DEADLINE: Value = { is: 'made', name: 'a deadline', args: [], line: 0 };

/** What a timer settles a promise with is kept apart, because a reply usually comes first. */
const late = (slot: string): string => `late ${slot}`;

/** A call of `resolve` or `reject`. */
export function settle(
  interpreter: Interpreter,
  settler: Settler,
  value: Value,
  state: State,
  scope: Scope,
  line: number,
): State {
  const slot = isInTimer(settler, state, scope) ? late(settler.slot) : settler.slot;
  return set(successAfterError(interpreter, value, state, scope, line), slot, value);
}

/** `setTimeout(reject, ms)` */
export function withLateRejection(callback: Value | undefined, state: State): State {
  return callback?.is === 'settler' && callback.slot.startsWith('rejected')
    ? set(state, late(callback.slot), { is: 'error' })
    : state;
}

/**
 * A timer that settles a promise fires last or never, so the code that handles the reply does not see what it
 * assigns, such as `timedOut = true`.
 */
export function afterTimer(before: State, after: State): State {
  for (let one = after.variables; one && one !== before.variables; one = one.before)
    if (one.key.startsWith(late('')))
      return set({ ...after, variables: before.variables }, one.key, one.value);
  return after;
}

/** Whether the code runs in a `setTimeout` that the promise's executor has started. */
function isInTimer({ depth }: Settler, state: State, scope: Scope): boolean {
  const running = callStack({ scope, line: 0 }).flatMap((frame) =>
    frame.scope.depth > depth ? frame.scope.fn : [],
  );
  return events(state).some((event) => {
    const callback =
      event.what === 'work' && event.name === 'setTimeout' ? event.args?.[0]?.value : undefined;
    return callback?.is === 'function' && running.includes(callback.fn);
  });
}

/**
 * `new Promise((resolve, reject) => …)` evaluates to what `resolve` receives, or throws what `reject`
 * receives.
 */
export function runExecutor(
  interpreter: Interpreter,
  executor: Value,
  state: State,
  scope: Scope,
  line: number,
): Outcome[] {
  const [resolved, rejected] = [`resolved ${scope.id}:${line}`, `rejected ${scope.id}:${line}`];
  const settlers = [resolved, rejected].map(
    (slot): Arg => ({ value: { is: 'settler', slot, depth: scope.depth } }),
  );
  return invokeValue(interpreter, executor, settlers, state, scope, line).map((one) => {
    const value = get(one.state, resolved) ?? get(one.state, late(resolved));
    const timeout = get(one.state, late(rejected));
    const attempt = events(one.state)
      .slice(events(state).length)
      .findLast((event) => event.what === 'acquire');
    const isWaiting = attempt !== undefined && attempt.got !== 'yes' && value === undefined;
    const error = get(one.state, rejected) ?? (isWaiting ? timeout : undefined);
    if (error !== undefined) return { ...one, how: 'throw', value: error };
    if (one.how !== 'on') return one;
    // A refusal that leaves the promise pending waits for a retry, so the caller does not continue.
    if (isWaiting) return { ...one, how: 'throw', state: { ...one.state, truncated: true } };
    return { ...one, value: value ?? (timeout && !attempt ? DEADLINE : unknown('promise')) };
  });
}

/** The result of `Promise.race`, if it only limits the time that a command or a call may take. */
export function winnerOf(racers: readonly Value[]): Value | undefined {
  const others = racers.filter((one) => one !== DEADLINE);
  return others.length === 1 && racers.length > 1 ? others[0] : others.find(({ is }) => is === 'reply');
}
