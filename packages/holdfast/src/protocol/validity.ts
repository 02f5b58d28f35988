/**
 * How long a lease is valid for its holder, by the holder's own monotonic clock (the "validity time" of
 * Redlock). It counts from before the request was sent, less the time by which the clocks of server and
 * holder may drift apart.
 */

/** The clocks of a process and a server drift apart by at most this fraction. */
export const MAX_DRIFT = 0.001;

/**
 * The allowance for drift: `MAX_DRIFT` of the lease, plus 1 ms since Redis rounds expiries to milliseconds.
 * It is at most a tenth of the lease, so that even a lease of 1 ms has some validity.
 */
export function driftMs(leaseMs: number): number {
  return Math.min(leaseMs / 10, leaseMs * MAX_DRIFT + 1);
}

/** When the validity of a lease of `leaseMs` ends, if its request was sent at `sentAt`. */
export function validUntil(sentAt: number, leaseMs: number): number {
  return sentAt + leaseMs - driftMs(leaseMs);
}

/** The length of a lease whose validity lasts at least `ms`, given that `driftMs` takes at most a tenth. */
export function leaseToCover(ms: number): number {
  return Math.max(1, Math.ceil(ms / 0.9));
}

/** How long after its grant or renewal a lease of `leaseMs` is renewed. */
export function renewalPeriod(leaseMs: number, renewEveryMs = leaseMs): number {
  return renewEveryMs < leaseMs ? renewEveryMs : leaseMs / 3;
}

/** Relates the two clocks: a reading of ours from before a request, and the server's from its reply. */
export interface ClockPair {
  /** Ours, in ms, read before the request was sent. */
  readonly ours: number;
  /** The server's wall clock in its reply, in µs. */
  readonly serverUs: number;
}

/**
 * Returns by how many ms our clock is at least ahead of the server's. The result is too low by the time that
 * the request took to reach the server, so of several pairs, the one with the greatest result is the best.
 * @param at the time on our clock at which the bound has to be true, despite drift
 */
export function aheadMs({ ours, serverUs }: ClockPair, at = ours): number {
  return ours - serverUs / 1000 - (at - ours) * MAX_DRIFT;
}

/**
 * Converts the start of a handed-off lease to our clock. No request of the waiter started that lease, so
 * there is no time of sending to count from. The result errs on the early side, which only shortens the
 * validity.
 * @param pair relates the two clocks. It may be newer than the lease, if the message was read late.
 * @param startedUs when the lease began, on the server's clock
 * @param arrivedAt when the message arrived. It caps the result, in case the server's clock was set forward.
 * @param notBefore when the lock was first requested, since no lease can begin earlier
 */
export function handedOffAt(
  pair: ClockPair | undefined,
  startedUs: number,
  arrivedAt: number,
  notBefore: number,
): number {
  if (pair === undefined) return notBefore;
  // If the lease began 500 ms after the server's reading, it began at least 500 ms after ours, less the
  // drift.
  const laterMs = (startedUs - pair.serverUs) / 1000;
  const start = pair.ours + laterMs - Math.abs(laterMs) * MAX_DRIFT;
  return Math.min(arrivedAt, Math.max(notBefore, start));
}
