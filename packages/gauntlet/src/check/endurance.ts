/**
 * Check C10: no lease expires under its holder because of faults that last less than half its ttl. (C5 covers
 * leases that are taken away.) All faults in the last ttl before the expiry are added up, with the time to
 * reconnect and the measured stalls of the holder's process and of its proxies.
 */
import type { Evidence, ObservedLease } from './evidence.ts';
import { formatLease } from './format-lease.ts';
import { intersect, length, union } from './intervals.ts';
import type { Violation } from './violation.ts';

/**
 * The allowance for delays that nobody measures: a busy server or proxy, and stalls too short to be recorded.
 */
const UNMEASURED_MS = 300;

export function endurance(evidence: Evidence): Violation[] {
  const { leases, ttlMs } = evidence;
  // A renewal is due when two thirds of the ttl are left. Below a ttl of 1.8 s, that has no room for half a
  // ttl plus the allowance, and at 450 ms or less the check requires nothing.
  const toleratedMs = Math.min(ttlMs / 2, (2 * ttlMs) / 3 - UNMEASURED_MS);
  return leases.filter(expiredInUse).flatMap((lease) => {
    const faultMs = faultMsBeforeExpiry(lease, evidence);
    if (faultMs >= toleratedMs) return [];
    const text = `${lease.name}: a lease of ${ttlMs} ms expired after ${faultMs.toFixed(0)} ms of faults: ${formatLease(lease)}`;
    return [{ check: 'C10', text, span: { from: lease.requestedAt, to: lease.validUntil } }];
  });
}

/**
 * The holder was notified before its release, or released after its validity ended. A killed holder does
 * neither.
 */
function expiredInUse({ lostAt, lostReason, releaseAt, validUntil }: ObservedLease): boolean {
  if (lostAt !== undefined && lostAt <= (releaseAt ?? lostAt)) return lostReason === 'expired';
  return releaseAt !== undefined && releaseAt > validUntil;
}

function faultMsBeforeExpiry(
  { pid, requestedAt, validUntil }: ObservedLease,
  { injections, gaps, ttlMs }: Evidence,
): number {
  const faults = union([
    ...injections
      .filter((inject) => (inject.pid ?? pid) === pid)
      .map(({ from, to, recoveryMs }) => ({ from, to: to + recoveryMs })),
    ...gaps.filter((gap) => gap.pid === pid || gap.blocksProxies),
  ]);
  return length(intersect([{ from: Math.max(requestedAt, validUntil - ttlMs), to: validUntil }], faults));
}
