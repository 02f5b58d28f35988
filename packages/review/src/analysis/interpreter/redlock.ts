/** redlock for Node.js. Its client takes a lock in one call, which fails on a refusal as it does on an error. */

import { andThen, type Outcome, withCleanup } from '../values/outcome.ts';
import { NULL, truth, unknown, type Value } from '../values/value.ts';
import type { Invocation } from './invocation.ts';
import { invokeValue } from './invoke.ts';
import { useLibraryLock } from './library-lock.ts';

const ERROR: Value = { is: 'error' };

export function redlockCall({ interpreter, call, args, state, scope }: Invocation): Outcome[] | undefined {
  const { name, line } = call;
  const first = args[0]?.value;
  const use = (lock: Value & { is: 'library lock' }, method: string, from = state): Outcome[] =>
    useLibraryLock(interpreter, { ...call, name: method }, lock, [], from, scope);
  if (first?.is === 'library lock' && first.library === 'redlock' && /^(release|unlock)$/.test(name))
    return use(first, 'release');
  if (first === undefined || !interpreter.symbols.takesRedlock(call, scope.unit)) return undefined;

  const key = first.is === 'list' ? (first.items[0] ?? first) : first;
  const lock = { is: 'library lock', library: 'redlock', key, timeout: 'yes', line, scope } as const;
  const attempts = use(lock, 'acquire').map(
    (one): Outcome =>
      one.how === 'on' && truth(one.value) ? { ...one, value: lock } : { ...one, how: 'throw', value: ERROR },
  );
  const callback = args.at(-1)?.value ?? NULL;
  const run = (values: readonly Value[], from: Outcome): Outcome[] =>
    invokeValue(
      interpreter,
      callback,
      values.map((value) => ({ value })),
      from.state,
      scope,
      line,
    );
  if (name === 'using')
    return andThen(attempts, (won) =>
      withCleanup(run([unknown('signal')], won), (end) => use(lock, 'release', end)),
    );
  // Version 4 also takes an error-first callback.
  if (callback.is !== 'function') return attempts;
  return attempts.flatMap((one) => run(one.how === 'throw' ? [ERROR, NULL] : [NULL, lock], one));
}
