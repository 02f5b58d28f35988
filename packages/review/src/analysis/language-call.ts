/** A call of what the languages bring along (`builtins.ts`): a comparison, a test for nothing, a pause, a promise. */
import type { Code } from '../syntax/code.ts';
import { compare, decide } from './branches.ts';
import { compared, known, presence } from './builtins.ts';
import { decided } from './conditions.ts';
import type { Interpreter } from './interpreter.ts';
import { invokeValue } from './invoke.ts';
import type { Outcome } from './outcome.ts';
import type { Scope, State } from './scope.ts';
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
    return decided(
      interpreter,
      is.when ? choices : choices.map((one) => ({ ...one, yes: !one.yes })),
      line,
      state,
      scope,
    );
  }
  const reads =
    /^(string|int|int64|bool|values|bytes|uint64)$/i.test(name) &&
    of?.is === 'unknown' &&
    /^redis/.test(of.name);
  const answer = args[0]?.value;
  // redigo: an empty reply is an error of its own.
  if (reads && answer?.is === 'answer')
    return on(
      answer.value.is === 'reply' && answer.value.empty && answer.error === NULL
        ? { ...answer, error: { is: 'error', nil: true } }
        : answer,
    );
  if (of?.is === 'answer') {
    if (/^(Result|Bool|Int64|Text|Slice)$/.test(name)) return on(of);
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
    if (fn !== undefined) return invokeValue(interpreter, fn.value, [{ value: of }], state, scope, line);
  }
  if (WAITS.test(name) && !args.some(({ value }) => value.is === 'function'))
    return on(unknown('waited'), interpreter.note(state, scope, line, 'wait', ''));
  const value = known(name, of, args);
  const functions = args.filter(({ value: one }) => one.is === 'function');
  if (value !== undefined && functions.length === 0) return on(value);
  if (call.makes && functions.length === 0) return on({ is: 'made', name, args, line });
  return runWork(interpreter, call, of, args, state, scope);
}
