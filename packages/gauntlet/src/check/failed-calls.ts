/** Part of check C9: an acquire or a release fails only during a fault, its aftermath, or a stall. */
import type { Evidence, ObservedLease } from './evidence.ts';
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

/** How long a node may keep voting after the recorded start of its fault, until the signal has reached it. */
const SIGNAL_MS = 50;

/**
 * For runs in which only a minority of a quorum goes down. A lease from before that moment may have a bare
 * majority that includes the node, and then the outcome of its release is unknown. No other release may fail.
 */
export function failedReleasesWithMajority({ leases, injections }: Evidence): Violation[] {
  const spansStartOfFault = ({ requestedAt, releasedAt = 0 }: ObservedLease): boolean =>
    injections.some(({ from }) => requestedAt <= from + SIGNAL_MS && from <= releasedAt);
  return leases
    .filter((lease) => lease.outcome === 'unknown' && !spansStartOfFault(lease))
    .map((lease) => ({
      check: 'C9',
      text: `failed although its majority was up: release of ${lease.name}: ${formatLease(lease)}`,
    }));
}
