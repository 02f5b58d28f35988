/** Functions that keep working after their signal has aborted, and the check that nobody begins beside them. */
import type { LeaseOptions } from '../../src/index.ts';
import type { History, Span } from './history.ts';
import { CLOCK_MS, cooldownFor } from './model.ts';
import type { Setup } from './scenario.ts';
import { UNMEASURED_MS } from './stall-meter.ts';
import { sleep } from './time.ts';

/** If the signal has aborted, the work goes on for this share of the cooldown. */
export async function stopSlowly(signal: AbortSignal, share: number, options: LeaseOptions): Promise<void> {
  if (signal.aborted && share > 0) await sleep(share * cooldownFor(options));
}

/** A function, from its start to its end. */
interface Work extends Span {
  readonly abortedAt: number;
}

/** Whether the work was running at that time, and certainly within its cooldown. A stall delays the signal. */
export function isStopping(history: History<Setup>, work: Work, options: LeaseOptions, at: number): boolean {
  const { from, to, abortedAt } = work;
  if (at <= abortedAt || at >= to) return false;
  const lateMs = history.stalledMs(from, abortedAt) + (history.topology === 'memory' ? 0 : UNMEASURED_MS);
  return at < abortedAt - lateMs + cooldownFor(options) - CLOCK_MS;
}
