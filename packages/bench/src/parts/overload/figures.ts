/** The figures of one library at one load. */
import type { Column, Row } from '../../part.ts';
import { rowOf } from '../../part.ts';
import { mean, median, quantile } from '../../stats.ts';
import type { Call } from './overload-worker.ts';

export const COLUMNS: readonly Column[] = [
  { id: 'perSecond', label: 'finished/s', digits: 1, better: 'more' },
  { id: 'mean', label: 'mean wait, ms', digits: 0, better: 'less' },
  { id: 'p50', label: 'p50, ms', digits: 0, better: 'less' },
  { id: 'p99', label: 'p99, ms', digits: 0, better: 'less' },
];

/**
 * The work that was finished while callers arrived, and the waits of all calls that finished theirs.
 * @param skipMs calls that ended before this time are left out
 */
export function figuresOf(
  calls: readonly Call[],
  forMs: number,
  skipMs = 0,
): Record<'perSecond' | 'mean' | 'p50' | 'p99', number> {
  const sold = calls.filter(({ isSold, endedAt }) => isSold && endedAt >= skipMs);
  const waits = sold.map(({ at, workAt }) => workAt - at);
  return {
    perSecond: (sold.filter(({ endedAt }) => endedAt < forMs).length * 1_000) / (forMs - skipMs),
    mean: mean(waits),
    p50: quantile(waits, 0.5),
    p99: quantile(waits, 0.99),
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

/** One row for each library, with the median of each figure and the remarks of all its runs. */
export function medianRows(rows: readonly Row[]): Row[] {
  return [...new Map(rows.map((row) => [row.id, row])).values()].map((library) => {
    const runs = rows.filter(({ id }) => id === library.id);
    const medians = COLUMNS.map(({ id }) => [id, median(runs.flatMap(({ figures }) => figures[id] ?? []))]);
    return rowOf(library, Object.fromEntries(medians), runs.flatMap(({ word }) => word ?? []).join('; '));
  });
}
