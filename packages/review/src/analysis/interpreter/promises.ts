/** JavaScript's promises. The analysis has no `await`, so a promise evaluates to what it settles with. */

import type { Call, Code } from '../../syntax/code.ts';
import { namesIn } from '../../syntax/walk.ts';
import { DEADLINE, TIMED_WAIT } from '../values/deadline.ts';
import { callStack, type Event } from '../values/event.ts';
import type { Outcome } from '../values/outcome.ts';
import { events, get, type Scope, type State, set } from '../values/scope.ts';
import { type Arg, NULL, unknown, type Value } from '../values/value.ts';
import type { Interpreter } from './interpreter.ts';
import { invokeValue } from './invoke.ts';
import { successAfterError } from './tries.ts';

type Settler = Extract<Value, { is: 'settler' }>;

function deadlineOf(executor: Value): Value {
  if (executor.is !== 'function') return TIMED_WAIT;
  const { body, parameters } = executor.fn;
  return namesIn(body).some((name) => name === parameters[0]?.name) ? TIMED_WAIT : DEADLINE;
}

/** What a timer settles a promise with is kept apart, because a reply usually comes first. */
const late = (slot: string): string => `late ${slot}`;

function attemptBetween(before: State, after: State): Extract<Event, { what: 'acquire' }> | undefined {
  return events(after)
    .slice(events(before).length)
    .findLast((event) => event.what === 'acquire');
}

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

/** `setTimeout(reject, ms)` or `setTimeout(resolve, ms, value)` */
export function withLateResult(args: readonly Arg[], state: State): State {
  const [callback, , value = NULL] = args.map((one) => one.value);
  if (callback?.is !== 'settler') return state;
  return set(state, late(callback.slot), callback.slot.startsWith('rejected') ? { is: 'error' } : value);
}

/**
 * A timer that settles a promise fires last or never, so the code that handles the reply does not see what it
 * assigns, such as `timedOut = true`. A timer that acquires the lock is a delay, not a deadline.
 */
export function afterTimer(before: State, after: State): State {
  if (attemptBetween(before, after)) return after;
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
    const attempt = attemptBetween(state, one.state);
    const isWaiting = attempt !== undefined && attempt.got !== 'yes' && value === undefined;
    const error = get(one.state, rejected) ?? (isWaiting ? timeout : undefined);
    if (error !== undefined) return { ...one, how: 'throw', value: error };
    if (one.how !== 'on') return one;
    // A refusal that leaves the promise pending waits for a retry, so the caller does not continue.
    if (isWaiting) return { ...one, how: 'throw', state: { ...one.state, truncated: true } };
    return { ...one, value: value ?? (timeout && !attempt ? deadlineOf(executor) : unknown('promise')) };
  });
}

/** A call whose result is not kept, and which does not merely attach a handler. */
function isBareCall(code: Code | undefined): boolean {
  if (code?.is === 'if') return isBareCall(code.then) || isBareCall(code.else);
  return code?.is === 'call' && !/^(then|catch|finally)$/.test(code.name);
}

/** A statement that awaits a deadline outside a race can only throw. */
export function afterStatement(statement: Code, outcome: Outcome): Outcome {
  return outcome.value === DEADLINE && outcome.how === 'on' && isBareCall(statement)
    ? { ...outcome, how: 'throw', value: { is: 'error' } }
    : outcome;
}

/** `then(resolve, () => …)` as `then(resolve).catch(() => …)`, which is the same because `resolve` never throws. */
export function asCatch({ names }: Interpreter, call: Call, state: State, scope: Scope): Call | undefined {
  if (call.name !== 'then') return undefined;
  const [first, handler] = call.args;
  return first?.value.is === 'name' &&
    handler?.value.is === 'function' &&
    names.variable(first.value.name, state, scope)?.is === 'settler'
    ? { ...call, name: 'catch', of: { ...call, args: [first] }, args: [handler] }
    : undefined;
}
