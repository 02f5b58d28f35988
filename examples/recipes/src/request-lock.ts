import type { Holdfast } from 'holdfast';

/** For `new NodeOAuthClient({ requestLock: requestLockOf(holdfast), … })`. */
export function requestLockOf(holdfast: Holdfast) {
  // The client gives a refresh 30 s.
  const options = {
    ttlMs: 45_000,
    maxHoldMs: 45_000,
    waitMs: 60_000,
    keepResult: true,
  };
  return <T>(name: string, fn: () => T | PromiseLike<T>): Promise<T> =>
    holdfast.lock(name).use(async () => await fn(), options);
}
