/** Others held the lock for all of `acquireTimeout`, or at every attempt. */
export class TimeoutError extends Error {
  override name = 'TimeoutError';
}

/** The lock was lost, and somebody else may hold it now. `cause` says why. */
export class LostLockError extends Error {
  override name = 'LostLockError';
}
