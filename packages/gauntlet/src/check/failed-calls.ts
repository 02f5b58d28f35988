/** Part of check C9: a release fails only during a fault, its aftermath, or a stall. */
import type { Evidence } from './evidence.ts';
import { formatLease } from './format-lease.ts';
import type { Violation } from './violation.ts';

export function failedReleases({ leases, injections, gaps }: Evidence): Violation[] {
  const excuses = [...gaps, ...injections.map(({ from, to, graceMs }) => ({ from, to: to + graceMs }))];
  return leases
    .filter(({ outcome }) => outcome === 'unknown')
    .filter(
      ({ releaseAt = 0, releasedAt = 0 }) =>
        !excuses.some(({ from, to }) => from <= releasedAt && releaseAt <= to),
    )
    .map((lease) => ({
      check: 'C9',
      text: `${lease.name}: a release failed without a fault: ${formatLease(lease)}`,
    }));
}
