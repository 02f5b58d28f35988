/** The entry `holdfast/redlock4`: the interface of redlock 4 and 3, on locks of Holdfast. */
import { Redlock } from './redlock.ts';

export { LockError } from './errors.ts';
export { Lock } from './redlock.ts';
// With the export 'module.exports', `require('holdfast/redlock4')` returns the class itself.
export { Redlock, Redlock as default, Redlock as 'module.exports' };
