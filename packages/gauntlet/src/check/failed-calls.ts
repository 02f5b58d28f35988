/** Part of check C9: an acquire or a release fails only during a fault, its aftermath, or a stall. */
import type { Evidence } from './evidence.ts';
import { formatLease } from './format-lease.ts';
import type { Violation } from './violation.ts';

export function failedCalls({ leases, rejections, injections, gaps }: Evidence): Violation[] {
  const excuses = [...gaps, ...injections.map(({ from, to, graceMs }) => ({ from, to: to + graceMs }))];
  const releases = leases
    .filter(({ outcome }) => outcome === 'unknown')
    .map((lease) => ({
      from: lease.releaseAt ?? 0,
      to: lease.releasedAt ?? 0,
      what: `release of ${lease.name}: ${formatLease(lease)}`,
    }));
  return [...rejections, ...releases]
    .filter((call) => !excuses.some(({ from, to }) => from <= call.to && call.from <= to))
    .map(({ what }) => ({ check: 'C9', text: `failed without a fault: ${what}` }));
}
