/**
 * How long a lease is valid for its holder, by the holder's own monotonic clock (the "validity time" of
 * Redlock). It counts from before the request was sent, less the time by which the clocks of server and
 * holder may drift apart.
 */

/** The clocks of a process and a server drift apart by at most this fraction. */
export const MAX_DRIFT = 0.001;

/**
 * The allowance for drift: `MAX_DRIFT` of the time, plus 1 ms since Redis rounds expiries to it. At most a
 * tenth, so that a lease of 1 ms is possible.
 */
export function driftMs(leaseMs: number): number {
  return Math.min(leaseMs / 10, leaseMs * MAX_DRIFT + 1);
}

/** When the validity of a lease of `leaseMs` ends, if its request was sent at `sentAt`. */
export function validUntil(sentAt: number, leaseMs: number): number {
  return sentAt + leaseMs - driftMs(leaseMs);
}

/** The length of a lease whose validity lasts at least `ms`. */
export function leaseToCover(ms: number): number {
  return Math.max(1, Math.ceil(ms / 0.9));
}

/** Relates the two clocks: a reading of ours from before a request, and the server's from its reply. */
export interface ClockPair {
  /** Ours, in ms, read before the request was sent. */
  readonly ours: number;
  /** The server's wall clock in its reply, in µs. */
  readonly serverUs: number;
}

/**
 * A lower bound of our clock minus the server's, in ms. It is too low by the time that the request took to
 * reach the server, so the greatest bound is the best.
 * @param at allows for the drift until that time of our clock
 */
export function aheadMs({ ours, serverUs }: ClockPair, at = ours): number {
  return ours - serverUs / 1000 - (at - ours) * MAX_DRIFT;
}

/**
 * When a handed-off lease began, on our clock, never later than it really did. The server began it at
 * `startedUs` on its own clock, and `pair` relates the two. `pair` may come from a request after that start,
 * if the message was read late; then the difference is negative. If the server's clock was set forward in
 * between, the result would be too late, so the arrival of the message limits it.
 * @param notBefore when the lock was first requested, since no lease can begin earlier
 */
export function handedOffAt(
  pair: ClockPair | undefined,
  startedUs: number,
  arrivedAt: number,
  notBefore: number,
): number {
  if (pair === undefined) return notBefore;
  const laterMs = (startedUs - pair.serverUs) / 1000;
  const start = pair.ours + laterMs - Math.abs(laterMs) * MAX_DRIFT;
  return Math.min(arrivedAt, Math.max(notBefore, start));
}
