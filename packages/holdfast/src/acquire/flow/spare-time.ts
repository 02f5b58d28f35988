/**
 * Estimates how much delay a request can afford. Flow control uses this to decide whether to gate a request
 * (`pass-gate.ts`), and when a gated one cannot wait any longer (`gated-request.ts`).
 */
import type { Hold } from '../../lease/hold.ts';
import type { Request } from '../request.ts';

/**
 * A caller is patient only if it may wait for longer than this. A signal may abort at any time, so with a
 * signal, only a `waitMs` well above the default shows that the caller has time.
 */
export const PATIENT_MS = { plain: 5_000, withSignal: 20_000 };

/**
 * For how long the request may be delayed; `Infinity` except for a scheduled job, which is a try with
 * `minHoldMs`. If such a job tried more than `minHoldMs` after the other processes, it would run twice.
 */
export function maxDelayMs({ isTry, settings: { minHoldMs }, target, details }: Request): number {
  // With several permits, `minHoldMs` only limits a rate, which a later start does not exceed.
  return isTry && minHoldMs > 0 && (!target.shared || details.limit === 1) ? minHoldMs : Infinity;
}

/** Whether a few more round trips would cost the caller nothing. */
export function isPatient({ queues, details, settings, signal, ttlMs, within }: Request): boolean {
  const { waitMs, maxOutageMs, maxWaiters } = settings;
  // A gated caller counts towards `maxWaiters`, so gating it could get the next caller rejected.
  if (maxWaiters < Infinity) return false;
  if (within.some(endsSoon)) return false;
  // A try wants its answer at once. The request of a `singleFlight` stands for several callers, whose
  // deadlines its `waitMs` does not show.
  if (!queues || details.flight) return false;
  // Gating in a burst keeps leases from expiring while their replies are delayed. A lease that outlasts the
  // whole wait cannot expire that way. Its caller could only lose by being gated, since the functions of
  // callers that are admitted earlier could use up its wait.
  if (ttlMs > waitMs) return false;
  return Math.min(waitMs, maxOutageMs) > (signal ? PATIENT_MS.withSignal : PATIENT_MS.plain);
}

/**
 * Whether a lease that the caller holds is about to end. A nested call has only as much time as the lease
 * around it, whatever its `waitMs`.
 */
export function endsSoon(hold: Hold): boolean {
  const { renew, maxHoldMs = Infinity } = hold.settings;
  const leftMs = renew ? hold.receivedAt + maxHoldMs - hold.session.clock.now() : hold.remainingMs();
  return leftMs <= PATIENT_MS.plain;
}
