/** The state of a lease at the moment when its acquire returns, for check C15. */
interface Expiring {
  readonly signal: AbortSignal;
  remainingMs(): number;
}

export interface OnReturn {
  /** The rest of its validity. Negative if it has expired, down to `-LOOK_BACK_MS`. */
  readonly remainingMs: number;
  readonly aborted: boolean;
}

export const LOOK_BACK_MS = 100;

/**
 * `remainingMs()` stops at 0, so it is read with the clock set back, which shows how long ago the lease
 * expired. That has to be the first use of the lease, because any other can end it. A lease that has ended, or
 * that reads another clock, appears older than it is.
 */
export function onReturn(lease: Expiring): OnReturn {
  const { now } = performance;
  const earlier = performance.now() - LOOK_BACK_MS;
  performance.now = () => earlier;
  let remainingMs: number;
  try {
    remainingMs = lease.remainingMs() - LOOK_BACK_MS;
  } finally {
    performance.now = now;
  }
  return { remainingMs, aborted: lease.signal.aborted };
}
