/** The figures of one library at one load. */
import type { Column } from '../../part.ts';
import { quantile, sum } from '../../stats.ts';
import type { Call } from './overload-worker.ts';

/** The calls that end in this time count. Before it, the queue is still growing. */
export interface Window {
  readonly rampUpMs: number;
  readonly countMs: number;
}

export const COLUMNS: readonly Column[] = [
  { id: 'perSecond', label: 'served/s', digits: 1, better: 'more' },
  { id: 'p50', label: 'p50 wait, ms', digits: 0, better: 'less' },
  { id: 'p99', label: 'p99 wait, ms', digits: 0, better: 'less' },
  { id: 'runs', label: 'runs of the work per call served', digits: 1, better: 'less' },
];

export function figuresOf(
  calls: readonly Call[],
  { rampUpMs, countMs }: Window,
): Record<'perSecond' | 'p50' | 'p99' | 'runs', number> {
  const ended = calls.filter(({ endedAt }) => endedAt >= rampUpMs && endedAt < rampUpMs + countMs);
  const waits = ended.filter(({ isSold }) => isSold).map(({ at, workAt }) => workAt - at);
  return {
    perSecond: (waits.length * 1_000) / countMs,
    p50: quantile(waits, 0.5),
    p99: quantile(waits, 0.99),
    runs: sum(ended.map(({ runs }) => runs)) / waits.length,
  };
}

/** @param counter what the server has counted; less than the sales if two of them overlapped */
export function remarksOn(calls: readonly Call[], counter: number): string {
  const errors = calls.flatMap(({ error }) => error ?? []);
  const lost = calls.filter(({ isSold }) => isSold).length - counter;
  return [errors.length > 0 && `${errors.length} errors other than giving up`, lost > 0 && `${lost} OVERLAPS`]
    .filter(Boolean)
    .join(', ');
}
