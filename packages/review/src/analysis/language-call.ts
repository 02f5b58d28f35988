/** Standard library calls (`builtins.ts`): comparisons, null checks, sleeps and promises. */

import type { Code } from '../syntax/code.ts';
import { compare, decide } from './branches.ts';
import { compared, known, presence } from './builtins.ts';
import { decided } from './conditions.ts';
import type { Interpreter } from './interpreter.ts';
import { invokeValue } from './invoke.ts';
import { withMissingClient } from './missing-client.ts';
import type { Outcome } from './outcome.ts';
import type { Scope, State } from './scope.ts';
import { events, get } from './scope.ts';
import { type Arg, NULL, unknown, type Value } from './value.ts';
import { runWork } from './work.ts';

const WAITS =
  /^(u?sleep|nanosleep|delay|wait|pause|backoff|setTimeout|Sleep|After|sleepUninterruptibly|parkNanos|SpinWait)(Async|For)?$/i;

export function languageCall(
  interpreter: Interpreter,
  call: Code & { readonly is: 'call' },
  of: Value | undefined,
  args: readonly Arg[],
  state: State,
  scope: Scope,
): Outcome[] {
  const { name, line } = call;
  const on = (value: Value, next = state): Outcome[] => [{ how: 'on', value, state: next }];
  const first = args[0]?.value;
  if (name === 'Promise' && first?.is === 'function')
    return runExecutor(interpreter, first, state, scope, line);
  if (of !== undefined && /^(filter|sort|compact|flat|flatten)$/.test(name)) return on(of);
  // Flask and Laravel end the request with an exception.
  if (name === 'abort' && of === undefined && /^(python|php)$/.test(scope.unit.language))
    return interpreter.run({ is: 'throw', line }, state, scope);
  if (name === 'bind' && of?.is === 'function') return on(of);
  if (call.of?.is === 'name' && of?.is === 'list' && /^(push|append|add|Add)$/.test(name))
    return on(
      NULL,
      interpreter.names.assign(
        call.of,
        { is: 'list', items: [...of.items, ...args.map(({ value }) => value)] },
        state,
        scope,
      ),
    );
  if (of?.is === 'stored' && first !== undefined && /^(starts|ends)_?with\??$/i.test(name))
    return decided(interpreter, compare('==', of, first) ?? [], line, state, scope);
  const pair = compared(name, of, args);
  if (pair !== undefined) return decided(interpreter, compare('==', ...pair) ?? [], line, state, scope);
  if (name === 'Is' && args[0]?.value.is === 'error')
    return decided(
      interpreter,
      compare('==', args[0].value, args[1]?.value ?? NULL) ?? [],
      line,
      state,
      scope,
    );
  const is = presence(name, of, args);
  if (is !== undefined) {
    const choices = decide(is.of);
    const outcomes = decided(
      interpreter,
      is.when ? choices : choices.map((one) => ({ ...one, yes: !one.yes })),
      line,
      state,
      scope,
    );
    const subject = call.args[0]?.value ?? call.of;
    return withMissingClient(interpreter, outcomes, { subject, missing: !is.when }, scope);
  }
  const reads =
    /^(string|int|int64|bool|values|bytes|uint64)$/i.test(name) &&
    of?.is === 'unknown' &&
    /^redis/.test(of.name);
  const answer = args[0]?.value;
  // redigo reports a nil reply as an error.
  if (reads && answer?.is === 'answer')
    return on(
      answer.value.is === 'reply' && answer.value.empty && answer.error === NULL
        ? { ...answer, error: { is: 'error', nil: true } }
        : answer,
    );
  if (of?.is === 'answer') {
    if (/^(Result|Bool|Int|Int64|Text|Slice)$/.test(name)) return on(of);
    if (name === 'Val') return on(of.value);
    if (name === 'Err') return on(of.error);
  }
  if (
    of !== undefined &&
    /^(then|thenApply|thenAccept|thenCompose|map|flatMap|let|also|run|tap|ContinueWith|andThen|with|use|apply|subscribe|ifPresent|yield_self)$/.test(
      name,
    )
  ) {
    const fn = args.find(({ value }) => value.is === 'function');
    if (fn !== undefined)
      return invokeValue(
        interpreter,
        fn.value,
        [{ value: name === 'map' && of.is === 'list' ? (of.items[0] ?? unknown('item')) : of }],
        state,
        scope,
        line,
      );
  }
  if (WAITS.test(name) && !args.some(({ value }) => value.is === 'function'))
    return on(unknown('waited'), interpreter.note(state, scope, line, 'wait', ''));
  const value = known(name, of, args);
  const functions = args.filter(({ value: one }) => one.is === 'function');
  if (value !== undefined && functions.length === 0) return on(value);
  if (call.makes && /Error$/.test(name) && /script$/.test(scope.unit.language)) return on({ is: 'error' });
  if (call.makes && functions.length === 0) return on({ is: 'made', name, args, line });
  return runWork(interpreter, call, of, args, state, scope);
}

/**
 * `new Promise((resolve, reject) => …)` evaluates to what `resolve` receives, or throws what `reject`
 * receives.
 */
function runExecutor(
  interpreter: Interpreter,
  executor: Value,
  state: State,
  scope: Scope,
  line: number,
): Outcome[] {
  const [resolved, rejected] = [`resolved ${scope.id}:${line}`, `rejected ${scope.id}:${line}`];
  const settlers = [resolved, rejected].map((slot): Arg => ({ value: { is: 'settler', slot } }));
  return invokeValue(interpreter, executor, settlers, state, scope, line).map((one) => {
    const error = get(one.state, rejected);
    if (error !== undefined) return { ...one, how: 'throw', value: error };
    const last = events(one.state)
      .slice(events(state).length)
      .findLast(({ what }) => what === 'acquire');
    // A refusal that leaves the promise pending waits for a retry, so the caller does not continue.
    if (
      last?.what === 'acquire' &&
      last.got !== 'yes' &&
      get(one.state, resolved) === undefined &&
      one.how === 'on'
    )
      return { ...one, how: 'throw', state: { ...one.state, truncated: true } };
    return one.how === 'on' ? { ...one, value: get(one.state, resolved) ?? unknown('promise') } : one;
  });
}
