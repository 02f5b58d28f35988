/**
 * Others held the lock for all of `acquireTimeout`, or at every attempt.
 * @example
 * import { Mutex, TimeoutError } from 'holdfast/redis-semaphore';
 *
 * await new Mutex(redis, 'invoice:42').acquire().catch((error) => {
 *   if (!(error instanceof TimeoutError)) throw error;
 *   console.log('busy');
 * });
 */
export class TimeoutError extends Error {
  override name = 'TimeoutError';
}

/**
 * The lock was lost, and somebody else may hold it now. `cause` says why.
 * @example
 * import { type LostLockError, Mutex } from 'holdfast/redis-semaphore';
 *
 * const lost = new AbortController();
 * const mutex = new Mutex(redis, 'import', { onLockLost: (error: LostLockError) => lost.abort(error) });
 */
export class LostLockError extends Error {
  override name = 'LostLockError';
}
