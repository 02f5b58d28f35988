/**
 * Calls that only share their name with a function of the project, such as an in-process mutex's `Lock()` beside
 * a Redis lock's `Lock(key, ttl)`. `callee.ts` often has only names to go by, and checks its guesses here.
 */

import type { Call, Fn, Unit } from '../../syntax/code.ts';
import { words } from '../../vocabulary.ts';

export const isGoMutex = (type: string): boolean => /^\*?sync\.(RW)?Mutex$/.test(type);

/** Whether the call makes a lock of Python's standard library, as `threading.Lock()` does. */
export function makesPythonMutex({ name, of }: Call, { language, modules }: Unit): boolean {
  if (language !== 'python' || !/^(R?Lock|(Bounded)?Semaphore|Condition)$/.test(name)) return false;
  const module = of === undefined ? modules.get(name) : of.is === 'name' ? of.name : undefined;
  return /^(threading|multiprocessing|asyncio)$/.test(module ?? '');
}

/** Whether the call certainly passes too few arguments to be a call of this function. */
export function lacksArguments({ args }: Call, fn: Fn): boolean {
  // Only Go has no overloads, defaults or named arguments, so only there can the arguments be counted.
  if (fn.unit.language !== 'go') return args.every(({ isBlock }) => isBlock) && requiresArgument(fn);
  // `Lock(keyAndTtl())` passes all results of the inner call.
  if (args.length === 1 && args[0]?.value.is === 'call') return false;
  return args.length < fn.parameters.filter(({ rest }) => !rest).length;
}

const KEY_PARAMETER = /(key|name|resource|\bid)$/;

function requiresArgument({ parameters: [first], owner, unit: { language }, decoratedBy }: Fn): boolean {
  // Any argument is optional in JavaScript. In C# the receiver may be the first, and a decorator may supply one.
  if (language === 'javascript' || language === 'csharp' || decoratedBy?.length) return false;
  if (first === undefined) return false;
  if (first.rest || first.byDefault || first.optional || first.type?.endsWith('?')) return false;
  // An override may inherit a default.
  if (language === 'kotlin' && owner?.parents.length) return false;
  // Outside Java, a receiver or a block may be listed as a parameter, so only a key counts.
  return language === 'java' || KEY_PARAMETER.test(words(first.name));
}
