/**
 * Fills the blocks of docs/internals/benchmarks.md between `<!-- generated: NAME -->` and `<!-- end -->`. The prose is
 * left alone.
 */
import { bestOther, type Row, type Table } from '../part.ts';
import { OVERLOADS } from '../parts/overload/overload.ts';
import type { Result } from '../run.ts';
import { figureText, targetCells } from './figures.ts';
import { atCommit, figureTable, labelOf, markdownTable } from './markdown.ts';

export function tableIn(results: readonly Result[], id: string): Table | undefined {
  return results
    .flatMap(({ parts }) => parts.flatMap(({ tables }) => tables))
    .find((table) => table.id === id);
}

const BLOCKS: Readonly<Record<string, (results: readonly Result[]) => string>> = {
  'hot-lock': (results) => excerpt(tableIn(results, 'arrivals-70-lan'), ['mean', 'p50', 'p99']),
  workloads,
  overload,
  market,
  'market-one-lock': (results) => {
    const table = tableIn(results, 'market-one-lock');
    return table === undefined ? 'Not measured.' : figureTable(table.rows, table.columns);
  },
  'market-ratios': marketRatios,
  'free-lock': (results) =>
    excerpt(results.flatMap(({ parts }) => parts).find(({ id }) => id === 'uncontended')?.tables[0], [
      'pairUs',
      'lanUs',
      'newPerSecond',
      'serverUs',
    ]),
  'tight-loop': (results) => excerpt(tableIn(results, 'tight-loop'), ['perSecond', 'max', 'jain']),
  'single-flight': (results) => excerpt(tableIn(results, 'single-flight'), ['runs', 'lastMs', 'commands']),
  costs,
  machine,
};

export function fillPage(page: string, results: readonly Result[]): string {
  return page.replace(
    /(<!-- generated: (\S+) -->).*?(<!-- end -->)/gs,
    (_, start: string, name: string, end: string) => {
      const block = BLOCKS[name];
      if (block === undefined) throw new Error(`docs/internals/benchmarks.md: unknown block ${name}`);
      return [start, block(results), end].join('\n\n');
    },
  );
}

function cell(table: Table | undefined, rowId: string | undefined, columnId: string): string {
  const row = table?.rows.find(({ id }) => id === rowId);
  const column = table?.columns.find(({ id }) => id === columnId);
  return row && column ? figureText(row, column) : '–';
}

/**
 * Some columns of a table. Of the tuned configurations of other libraries, only those that are the best in a
 * column remain.
 */
function excerpt(table: Table | undefined, ids: readonly string[]): string {
  if (table === undefined) return 'Not measured.';
  const columns = table.columns.filter(({ id }) => ids.includes(id));
  const tuned = table.rows.filter((row) => row.tuned && row.role === 'rival');
  const best = columns.map(({ id, better = 'less' }) => bestOther(tuned, id, better)?.row);
  return figureTable(
    table.rows.filter((row) => !tuned.includes(row) || best.includes(row)),
    columns,
  );
}

function workloads(results: readonly Result[]): string {
  const ids = ['arrivals-70-loopback', 'zipf-loopback', 'zipf-lan', 'accounts-loopback', 'accounts-lan'];
  const rows = ids
    .flatMap((id) => tableIn(results, id) ?? [])
    .map((table) => {
      const waits = (rowId: (column: string) => string | undefined) =>
        ['mean', 'p99'].map((column) => cell(table, rowId(column), column)).join(' / ');
      const best = (rows: readonly Row[]) => waits((column) => bestOther(rows, column, 'less')?.row.id);
      return [
        table.title,
        waits(() => 'ideal'),
        waits(() => 'holdfast'),
        best(table.rows.filter(({ tuned }) => !tuned)),
        best(table.rows),
      ];
    });
  return markdownTable(
    ['mean / p99 wait, ms', 'ideal queue', 'Holdfast', 'best other, defaults', 'best other, any settings'],
    rows,
  );
}

const OVERLOAD_CHART = `<picture>
  <source media="(prefers-color-scheme: dark)" srcset="benchmarks/overload-dark.svg">
  <img alt="Calls served per second and p99 wait at 0.3 to 10 times the capacity, for Holdfast, other libraries and WATCH" src="benchmarks/overload-light.svg">
</picture>`;

function overload(results: readonly Result[]): string {
  const capacity = tableIn(results, 'overload-capacity');
  if (capacity === undefined) return 'Not measured.';
  const loads = OVERLOADS.filter((load) => load > 1);
  const tables = loads.map((load) => tableIn(results, `overload-${load}`));
  const table = markdownTable(
    [
      'calls served per second',
      'closed loop',
      ...loads.map((load) => `${load} × load`),
      `runs of the work per call served, ${loads.at(-1)} ×`,
    ],
    capacity.rows.map((row) => [
      labelOf(row),
      ...[capacity, ...tables].map((one) => cell(one, row.id, 'perSecond')),
      cell(tables.at(-1), row.id, 'runs'),
    ]),
  );
  return `${OVERLOAD_CHART}\n\n${table}`;
}

function market(results: readonly Result[]): string {
  const [lan, loopback] = [tableIn(results, 'market-lan'), tableIn(results, 'market')];
  return markdownTable(
    [
      'library',
      'deals/s, 2 ms round trip',
      'of which purchases',
      'deals/s, loopback',
      'client CPU, µs',
      'server CPU, µs',
    ],
    (loopback?.rows ?? []).map((row) => [
      labelOf(row),
      ...['perSecond', 'purchasesPerSecond'].map((column) => cell(lan, row.id, column)),
      ...['perSecond', 'clientUs', 'serverUs'].map((column) => cell(loopback, row.id, column)),
    ]),
  );
}

function marketRatios(results: readonly Result[]): string {
  const rows = ['market-lan', 'market', 'market-one-lock']
    .flatMap((id) => tableIn(results, id) ?? [])
    .flatMap(({ title, rows, aims }) =>
      aims.map((aim) => [title, targetCells(aim)[1], bestOther(rows, 'perSecond', 'more')?.row.label ?? '–']),
    );
  return markdownTable(['workload', 'deals of transact() / best other library', 'that library'], rows);
}

const COSTS = [
  ['free semaphore on loopback, µs', 'uncontended-semaphore', 'pairUs'],
  ['its server time, µs', 'uncontended-semaphore', 'serverUs'],
  ['import time, ms', 'weight', 'importMs'],
  ['minified and gzipped size, kB', 'weight', 'kb'],
] as const;

function costs(results: readonly Result[]): string {
  const rows = COSTS.map(([label, id, column]) => {
    const table = tableIn(results, id);
    const best = bestOther(table?.rows ?? [], column, 'less')?.row;
    return [label, cell(table, 'holdfast', column), cell(table, best?.id, column), best?.label ?? '–'];
  });
  return markdownTable(['cost', 'Holdfast', 'best other', 'library'], rows);
}

/** Above this share of the CPU time, other programs distort the results. */
const MAX_BUSY = 0.25;

/** Where the page shows each part. */
const TOPICS: Readonly<Record<string, string>> = {
  uncontended: 'free locks and semaphores',
  arrivals: 'waiting',
  zipf: 'waiting',
  accounts: 'waiting',
  overload: 'overload',
  market: 'the marketplace',
  'single-flight': 'computing once',
  'tight-loop': 'the tight loop',
  weight: 'import time and size',
};

/** One line for each setup, with the figures that come from it. */
function machine(results: readonly Result[]): string {
  const topics = new Map<string, string[]>();
  for (const { date, commit, machine, parts } of results) {
    const { cores, cpu, os, server, node, versions } = machine;
    const packages = Object.entries(versions)
      .filter(([name]) => !/^(holdfast|ioredis\d)$/.test(name))
      .map(([name, version]) => `${name.replace(/\d$/, '')} ${version}`);
    const setup = `Measured ${date}${atCommit(commit)} on ${cores} cores (${cpu}), shared by the server and all clients: ${[`Node ${node}`, os, server, ...packages].join(', ')}.`;
    topics.set(setup, [...(topics.get(setup) ?? []), ...parts.map(({ id }) => TOPICS[id] ?? id)]);
  }
  const lines = [...topics].map(([setup, all]) => `**For ${[...new Set(all)].join(', ')}.** ${setup}`);
  const noisy = results
    .filter(({ busy, quick }) => quick || busy > MAX_BUSY)
    .flatMap(({ parts }) => parts.map(({ id }) => id));
  if (noisy.length > 0) lines.push(`**Provisional, measured on a busy machine: ${noisy.join(', ')}.**`);
  return lines.join('\n\n');
}
