/**
 * The Markdown table of docs/internals/gauntlet.md: one row per fault, summed over round-trip times and
 * topologies.
 */
import { groupBy } from '../check/group-by.ts';
import { type Metrics, total } from './measure.ts';
import type { Cell, Measurement } from './run.ts';

const byLibrary = (cells: readonly Cell[]): Map<string, Measurement[]> =>
  groupBy(
    cells.flatMap(({ measurements }) => measurements),
    ({ library }) => library,
  );

const format = ({ overlaps, lost, failed, idleMs }: Metrics): string =>
  [overlaps, lost, failed, Math.round(idleMs / 1_000)].join('/');

export function tableOf(cells: readonly Cell[]): string {
  const head = ['fault', ...byLibrary(cells).keys()];
  const rows = [...groupBy(cells, ({ fault }) => fault), ['total', cells] as const].map(([fault, group]) => [
    fault,
    ...[...byLibrary(group).values()].map((all) => format(total(all))),
  ]);
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');
}
