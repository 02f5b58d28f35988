/**
 * Check C15: the caller's code begins with a valid lease. `use` checks the lease as it calls its function. The
 * code after `await acquire()` runs later, so a stall of the process at that moment excuses it.
 */
import type { Evidence, ObservedLease } from './evidence.ts';
import { formatLease } from './format-lease.ts';
import type { Violation } from './violation.ts';

/**
 * The library accepts a grant until the last moment of its lease, which can then end before the acquire has
 * returned. A margin would reject every call on a link whose round trip is just under the ttl.
 */
const LAST_MOMENT_MS = 5;

/** True if the lease expired only after its return, or just before it and with an aborted signal. */
function isLastMoment({ onReturn }: ObservedLease): boolean {
  if (onReturn === undefined) return false;
  return onReturn.remainingMs > 0 || (onReturn.remainingMs >= -LAST_MOMENT_MS && onReturn.aborted);
}

export function beginnings({ leases, jobs, gaps, lastSeen }: Evidence): Violation[] {
  const mayHaveStalled = ({ pid, from: at }: ObservedLease): boolean =>
    at > (lastSeen.get(pid) ?? at) || gaps.some((gap) => gap.pid === pid && gap.from <= at && at <= gap.to);
  return [
    ...leases
      .filter((lease) => lease.validUntil <= lease.from && !isLastMoment(lease) && !mayHaveStalled(lease))
      .map((lease) => `${lease.name}: acquired a lease that had expired: ${formatLease(lease)}`),
    ...jobs
      .filter(({ remainingMs }) => remainingMs <= 0)
      .map(({ name }) => `${name}: a function began after its lease had expired`),
  ].map((text) => ({ check: 'C15', text }));
}
