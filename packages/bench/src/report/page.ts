/**
 * Fills the blocks of the benchmarks' page between `<!-- generated: NAME -->` and `<!-- end -->`. The prose
 * is left alone.
 */
import type { Column, Row, Table } from '../part.ts';
import type { Result } from '../run.ts';
import { figureText } from './figures.ts';
import { freezeBlock, restartBlock } from './freeze.ts';
import { headlineOf } from './headline.ts';
import { atCommit, figureTable, labelOf, markdownTable, remarksOf } from './markdown.ts';
import { isNoisy, legendOf, markedText } from './noise.ts';

const tablesOf = (results: readonly Result[]): Table[] =>
  results.flatMap(({ parts }) => parts.flatMap(({ tables }) => tables));

/** The blocks of these parts name their own setup. */
const STANDALONE = [
  'frozen-node',
  'features',
  'many-held',
  'uneven-link',
  'bullmq',
  'bullmq-long',
  'bullmq-waiting',
];
const has = ({ parts }: Result, ...ids: string[]): boolean => parts.some(({ id }) => ids.includes(id));

const BLOCKS: Readonly<Record<string, (results: readonly Result[]) => string>> = {
  headline,
  freeze: (results) => freezeBlock(tablesOf(results)),
  restart: (results) => restartBlock(tablesOf(results)),
  'frozen-node': (results) => standalone(results.filter((result) => has(result, 'frozen-node'))),
  features: (results) => features(results.filter((result) => has(result, 'features'))),
  'many-held': (results) =>
    singleRun(
      results.filter((result) => has(result, 'many-held')),
      ['clientRatio', 'serverRatio'],
    ),
  quorum,
  'uneven-link': (results) => standalone(results.filter((result) => has(result, 'uneven-link'))),
  bullmq: (results) => singleRun(results.filter((result) => has(result, 'bullmq'))),
  'bullmq-long': (results) => singleRun(results.filter((result) => has(result, 'bullmq-long'))),
  'bullmq-waiting': (results) =>
    singleRun(
      results.filter((result) => has(result, 'bullmq-waiting')),
      ['commands', 'kilobytes', 'started'],
    ),
  machine: (results) => machine(results.filter((result) => !has(result, ...STANDALONE))),
};

export function fillPage(page: string, results: readonly Result[]): string {
  return page.replace(
    /(<!-- generated: (\S+) -->).*?(<!-- end -->)/gs,
    (_, start: string, name: string, end: string) => {
      const block = BLOCKS[name];
      if (block === undefined) throw new Error(`docs/internals/benchmarks.md: unknown block ${name}`);
      return [start, block(results), end].filter(Boolean).join('\n\n');
    },
  );
}

function headline(results: readonly Result[]): string {
  const figures = headlineOf(tablesOf(results));
  return `${markdownTable(figures.head, figures.rows)}\n\n${legendOf(figures.rows)}`;
}

/** A row's figures, with a mark on those of Holdfast that its control does not confirm. */
function markedCells(row: Row, rows: readonly Row[], columns: readonly Column[]): string[] {
  return columns.map((column) => {
    const isOurs = row.id === 'holdfast' && row.figures[column.id] != null;
    return markedText(row, column, isOurs && isNoisy(rows, row.id, column));
  });
}

/** Empty if the part has not been saved. */
function standalone(results: readonly Result[]): string {
  const [table] = tablesOf(results);
  if (table === undefined) return '';
  const { rows, columns } = table;
  const cells = rows.map((row) => [labelOf(row), ...markedCells(row, rows, columns)]);
  const figures = markdownTable(['library', ...columns.map(({ label }) => label)], cells);
  return [figures, remarksOf(rows), legendOf(cells), machine(results)].filter(Boolean).join('\n\n');
}

/**
 * A table without a control run, whose rows are cases. Empty if the part has not been saved.
 * @param only the ids of the columns to show; the others are left to the full report
 */
function singleRun(results: readonly Result[], only?: readonly string[]): string {
  const [table] = tablesOf(results);
  if (table === undefined) return '';
  const columns = table.columns.filter(({ id }) => only?.includes(id) ?? true);
  const cells = table.rows.map((row) => [row.label, ...columns.map((one) => figureText(row, one))]);
  return `${markdownTable(['case', ...columns.map(({ label }) => label)], cells)}\n\n${machine(results)}`;
}

/** Leaves the peers' own times to the full report. Empty if the part has not been saved. */
function features(results: readonly Result[]): string {
  const [table] = tablesOf(results);
  if (table === undefined) return '';
  const columns = table.columns.filter(({ better }) => better !== undefined);
  return [figureTable(table.rows, columns), remarksOf(table.rows), machine(results)]
    .filter(Boolean)
    .join('\n\n');
}

/** The workloads over three nodes in one table. Empty if they have not been saved. */
function quorum(results: readonly Result[]): string {
  const tables = results.flatMap(({ parts }) => parts).find(({ id }) => id === 'three-nodes')?.tables ?? [];
  if (tables[0] === undefined) return '';
  const rows = tables.flatMap(({ title, columns, rows }) =>
    rows.map((row, i) => [i === 0 ? title : '', labelOf(row), ...markedCells(row, rows, columns)]),
  );
  const head = ['workload', 'library', ...tables[0].columns.map(({ label }) => label)];
  return `${markdownTable(head, rows, 2)}\n\n${legendOf(rows)}`;
}

/** Above this share of the CPU time, other programs distort the results. */
const MAX_BUSY = 0.25;

/** Where the page shows each part. */
const TOPICS: Readonly<Record<string, string>> = {
  uncontended: 'the free lock',
  overload: 'the busy lock, the overload',
  'busy-semaphore': 'the busy semaphores',
  freeze: 'the freeze',
  restart: 'the restart',
  flood: 'the flood',
  'three-nodes': 'the quorum',
  market: 'the marketplace',
  weight: 'the cold start',
};

/** One line for each setup, with the figures that come from it. */
function machine(results: readonly Result[]): string {
  const topics = new Map<string, string[]>();
  for (const { date, commit, version, machine, parts } of results) {
    const { cores, cpu, os, server, node, versions } = machine;
    const packages = Object.entries(versions)
      .filter(([name]) => ['ioredis', 'redis-semaphore', 'redlock'].includes(name))
      .map(([name, version]) => `${name} ${version}`);
    const holdfast = version ? `Holdfast ${version}` : `a build based on Holdfast ${versions.holdfast}`;
    const setup = `Measured ${date}${atCommit(commit)} on ${cores} cores (${cpu}), shared by the server and all clients: ${[holdfast, `Node ${node}`, os, server, ...packages].join(', ')}.`;
    topics.set(setup, [...(topics.get(setup) ?? []), ...parts.map(({ id }) => TOPICS[id] ?? id)]);
  }
  const lines = [...topics].map(([setup, all]) =>
    topics.size === 1 ? setup : `**For ${[...new Set(all)].join(', ')}.** ${setup}`,
  );
  const noisy = results
    .filter(({ busy, quick }) => quick || busy > MAX_BUSY)
    .flatMap(({ parts }) => parts.map(({ id }) => id));
  if (noisy.length > 0) lines.push(`**Provisional, measured on a busy machine: ${noisy.join(', ')}.**`);
  return lines.join('\n\n');
}
