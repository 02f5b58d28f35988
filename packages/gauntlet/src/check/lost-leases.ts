/**
 * Part of check C10, for a rolling restart of a quorum: it can end a lease that only a bare majority has, so
 * a few may be lost. A lease whose own process stalled for over a third of its last ttl does not count.
 */
import type { Evidence, ObservedLease } from './evidence.ts';
import { formatLease } from './format-lease.ts';
import { intersect, length, union } from './intervals.ts';
import type { Violation } from './violation.ts';

const MAX_LOST_SHARE = 0.02;

export function lostLeases({ leases, gaps, ttlMs }: Evidence): ObservedLease[] {
  const stalledMs = (pid: number, to: number): number =>
    length(intersect([{ from: to - ttlMs, to }], union(gaps.filter((gap) => gap.pid === pid))));
  return leases.filter(
    ({ pid, lostAt, releaseAt = Number.POSITIVE_INFINITY }) =>
      lostAt !== undefined && lostAt <= releaseAt && stalledMs(pid, lostAt) <= ttlMs / 3,
  );
}

export function tooManyLost(evidence: Evidence): Violation[] {
  const lost = lostLeases(evidence);
  const all = evidence.leases.length;
  if (lost.length <= all * MAX_LOST_SHARE) return [];
  return [{ check: 'C10', text: `${lost.length} of ${all} leases were lost: ${lost.map(formatLease)}` }];
}
