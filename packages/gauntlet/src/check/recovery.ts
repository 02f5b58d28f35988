/**
 * Check C17: after a fault under load, the finished work returns to the offered work. An order is finished if
 * the resource has accepted its write, whatever the library has reported. Orders count by their arrival, so a
 * backlog that drains cannot make up for new orders that fail.
 */
import type { Evidence } from './evidence.ts';
import type { Interval } from './intervals.ts';
import type { Violation } from './violation.ts';

/** How long after the end of a fault the work has to be back to normal, unless a scenario allows less. */
export const RECOVERY_MS = 20_000;
/** For how long the orders are counted after that. */
export const OBSERVED_MS = 10_000;
const MIN_SHARE = 0.9;

export interface Work {
  readonly offered: number;
  readonly finished: number;
}

/** What became of the orders that arrived in this interval. */
export function workIn({ orders, writes }: Evidence, { from, to }: Interval): Work {
  const written = new Set(writes.filter(({ accepted }) => accepted).map(({ id }) => id));
  const offered = orders.filter(({ at }) => from <= at && at < to);
  return { offered: offered.length, finished: offered.filter(({ id }) => written.has(id)).length };
}

export const workAfter = (evidence: Evidence, fault: Interval, recoveryMs: number): Work =>
  workIn(evidence, { from: fault.to + recoveryMs, to: fault.to + recoveryMs + OBSERVED_MS });

export const isNormal = ({ offered, finished }: Work): boolean =>
  offered > 0 && finished >= MIN_SHARE * offered;

export const formatWork = ({ offered, finished }: Work): string =>
  `${finished} of ${offered} orders finished`;

export function recovery(evidence: Evidence, recoveryMs = RECOVERY_MS): Violation[] {
  return evidence.injections
    .map((fault) => workAfter(evidence, fault, recoveryMs))
    .filter((work) => !isNormal(work))
    .map((work) => ({ check: 'C17', text: `${recoveryMs / 1_000} s after the fault, ${formatWork(work)}` }));
}
