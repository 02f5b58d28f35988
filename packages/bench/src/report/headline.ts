/** The figures that answer most questions, each with a control that shows whether it can be trusted. */
import { controlId } from '../libraries/contender.ts';
import { figureOf, type Table } from '../part.ts';
import { figureText } from './figures.ts';

/** Two entries of one library may differ by this factor. */
const MAX_NOISE = 1.1;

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
  ['free semaphore: acquire and release on a local Redis, µs', 'free-semaphore', 'pairUs'],
  ['free semaphore: server time, µs', 'free-semaphore', 'serverUs'],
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
    const cells = [ours, 'redis-semaphore', 'redlock5', 'watch'].map((rowId) => {
      const row = table.rows.find(({ id }) => id === rowId);
      return row === undefined ? '' : figureText(row, column);
    });
    rows.push([label, ...cells]);
    const both = [ours, controlId(ours)].map((rowId) => figureOf(table.rows, rowId, columnId));
    if (!(Math.max(...both) <= MAX_NOISE * Math.min(...both))) noisy.push(label);
  }
  return { head: ['', 'Holdfast', 'redis-semaphore', 'redlock 5', 'WATCH, no lock'], rows, noisy };
}

export function noiseText({ noisy }: Headline): string {
  return noisy.length === 0
    ? 'To measure the noise, Holdfast ran twice. Its two results are within a tenth of each other in every row.'
    : `This run was too noisy. Holdfast ran twice, and its results differ by more than a tenth in: ${noisy.join('; ')}.`;
}
