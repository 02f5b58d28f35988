/** How long the callers of a semaphore wait, and how long its permits are idle in the meantime. */
import type { Column } from '../../part.ts';
import { mean, median, quantile } from '../../stats.ts';

/** When a caller arrived, and when its work started and ended, in ms. */
export interface Call {
  readonly arrivedAt: number;
  readonly startedAt: number;
  readonly endedAt: number;
}

/** The more callers poll, the sooner one of them finds a free permit, so long queues have their own figure. */
const LONG_QUEUE = 20;

export const COLUMNS: readonly Column[] = [
  { id: 'mean', label: 'mean wait, ms', digits: 1, better: 'less' },
  { id: 'p50', label: 'p50, ms', digits: 1, better: 'less' },
  { id: 'p99', label: 'p99, ms', digits: 0, better: 'less' },
  { id: 'workMs', label: 'actual work, ms', digits: 1 },
  { id: 'gapMs', label: 'idle gap, ms', digits: 1, better: 'less' },
  { id: 'longQueueGapMs', label: `with ${LONG_QUEUE} or more waiters`, digits: 1, better: 'less' },
];

/**
 * The times from the end of one holder's work to the start of the next one's, for permits that became free
 * while at least `minWaiters` callers had none. Permits are interchangeable, so the n-th end is paired with
 * the start number n + limit, in whatever order the library serves its callers.
 * @throws if more than `limit` callers worked at once
 */
export function idleGaps(
  calls: readonly Call[],
  { limit, minWaiters = 1 }: { readonly limit: number; readonly minWaiters?: number },
): number[] {
  const sorted = (time: keyof Call) => calls.map((call) => call[time]).sort((a, b) => a - b);
  const [arrivals, starts] = [sorted('arrivedAt'), sorted('startedAt')];
  return sorted('endedAt').flatMap((endedAt, n) => {
    const gapMs = (starts[n + limit] ?? Infinity) - endedAt;
    if (gapMs < 0) throw new Error(`more than ${limit} callers worked at once`);
    const lastWaiterAt = arrivals[n + limit + minWaiters - 1] ?? Infinity;
    return lastWaiterAt <= endedAt ? gapMs : [];
  });
}

/** By column id. A gap is left out if the queue was never that long. */
export function figuresOf(calls: readonly Call[], limit: number): Record<string, number> {
  const waits = calls.map(({ arrivedAt, startedAt }) => startedAt - arrivedAt);
  const gaps = idleGaps(calls, { limit });
  const longQueueGaps = idleGaps(calls, { limit, minWaiters: LONG_QUEUE });
  return {
    mean: mean(waits),
    p50: median(waits),
    p99: quantile(waits, 0.99),
    workMs: mean(calls.map(({ startedAt, endedAt }) => endedAt - startedAt)),
    ...(gaps.length > 0 && { gapMs: mean(gaps) }),
    ...(longQueueGaps.length > 0 && { longQueueGapMs: mean(longQueueGaps) }),
  };
}
