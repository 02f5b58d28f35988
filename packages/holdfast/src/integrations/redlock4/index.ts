/** The entry `holdfast/redlock4`: the interface of redlock 4 and 3, on locks of Holdfast. */
import { Redlock } from './redlock.ts';

export type { Callback } from './callback.ts';
export { LockError } from './errors.ts';
export {
  type CompatibleRedisClient,
  type EvalArg,
  Lock,
  type LockScriptFunction,
  type LockScriptFunction as ExtendScriptFunction,
  type LockScriptFunction as UnlockScriptFunction,
  type Options,
} from './redlock.ts';
// With the export 'module.exports', `require('holdfast/redlock4')` returns the class itself.
export { Redlock, Redlock as default, Redlock as 'module.exports' };
