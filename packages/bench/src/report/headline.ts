/** The figures that answer most questions, each with a control that shows whether it can be trusted. */
import type { Table } from '../part.ts';
import { isNoisy, markedText } from './noise.ts';

type Line = readonly [label: string, table: string, column: string, ours?: string];

/** Deals alone would mislead: with `WATCH`, nearly all of them are listings. */
const marketLines = (table: string, variant: string): Line[] => [
  [`marketplace, ${variant}: purchases/s`, table, 'purchasesPerSecond', 'holdfast-transact'],
  [`marketplace, ${variant}: all deals/s`, table, 'perSecond', 'holdfast-transact'],
];

const LINES: readonly Line[] = [
  ['free lock: acquire and release on a local Redis, µs', 'uncontended', 'pairUs'],
  ['free lock: acquire and release over a 2 ms round trip, µs', 'uncontended', 'lanUs'],
  ['free lock: server time, µs', 'uncontended', 'serverUs'],
  ['busy lock: mean wait, ms', 'busy', 'mean'],
  ['busy lock: median wait, ms', 'busy', 'p50'],
  ['busy lock: 99th percentile of the wait, ms', 'busy', 'p99'],
  ['threefold overload: finished calls/s', 'spike', 'perSecond'],
  ['threefold overload, work with a deadline: finished calls/s', 'spike-deadline', 'perSecond'],
  ['semaphore, limit 5, 70 % load: mean wait, ms', 'busy-semaphore-5', 'mean'],
  ['semaphore, limit 5, 70 % load: 99th percentile, ms', 'busy-semaphore-5', 'p99'],
  ['semaphore, limit 100, 95 % load: mean wait, ms', 'busy-semaphore-100', 'mean'],
  ['semaphore, limit 100, 95 % load: 99th percentile, ms', 'busy-semaphore-100', 'p99'],
  ...marketLines('market', 'a lock per item, local Redis'),
  ...marketLines('market-lan', 'a lock per item, 2 ms round trip'),
  ...marketLines('market-one-lock', 'one lock, 2 ms round trip'),
  ['cold start: import and first lock, ms', 'weight', 'coldMs'],
];

export interface Headline {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The labels of the rows whose control differs too much, or did not run. */
  readonly noisy: readonly string[];
}

export function headlineOf(tables: readonly Table[]): Headline {
  const rows: string[][] = [];
  const noisy: string[] = [];
  for (const [label, tableId, columnId, ours = 'holdfast'] of LINES) {
    const table = tables.find(({ id }) => id === tableId);
    const column = table?.columns.find(({ id }) => id === columnId);
    if (table === undefined || column === undefined) continue;
    const isMarked = isNoisy(table.rows, ours, column);
    const cells = [ours, 'redis-semaphore', 'redlock5', 'watch'].map((rowId) => {
      const row = table.rows.find(({ id }) => id === rowId);
      return row === undefined ? '' : markedText(row, column, isMarked && rowId === ours);
    });
    rows.push([label, ...cells]);
    if (isMarked) noisy.push(label);
  }
  return { head: ['', 'Holdfast', 'redis-semaphore', 'redlock 5', 'WATCH, no lock'], rows, noisy };
}
