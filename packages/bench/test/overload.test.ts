import { expect, test } from 'vitest';
import { rowOf, type Table } from '../src/part.ts';
import { PART_IDS } from '../src/parts/index.ts';
import { COLUMNS, figuresOf, remarksOn } from '../src/parts/overload/figures.ts';
import { OVERLOADS } from '../src/parts/overload/overload.ts';
import type { Call } from '../src/parts/overload/overload-worker.ts';
import { overloadChart } from '../src/report/chart.ts';
import { generatedFiles, savedResults } from '../src/report/save.ts';
import type { Result } from '../src/run.ts';

const sold = (at: number, workAt: number, runs = 1): Call => ({
  at,
  workAt,
  endedAt: workAt + 10,
  runs,
  isSold: true,
});
const gaveUp = (at: number, runs = 0): Call => ({ at, workAt: at, endedAt: at + 1_000, runs, isSold: false });
const HOLDFAST = { id: 'holdfast', label: 'Holdfast', role: 'holdfast' } as const;

test('counts the calls that end after the ramp-up, and the work of those that gave up', () => {
  const calls = [sold(0, 500), sold(300, 1_200), sold(1_300, 1_400, 2), gaveUp(100, 5), sold(1_400, 1_600)];
  expect(figuresOf(calls, { rampUpMs: 1_000, countMs: 500 })).toMatchObject({
    perSecond: 4,
    p99: 900,
    runs: 4,
  });
});

test('remarks on lost updates and on errors', () => {
  const calls = [sold(0, 1), sold(0, 2), gaveUp(0)];
  expect(remarksOn(calls, 2)).toBe('');
  expect(remarksOn([...calls, { ...gaveUp(0), error: 'no luck' }], 1)).toBe(
    '1 errors other than giving up, 1 OVERLAPS',
  );
});

test('the chart shows a collapse as zero calls, without a wait', () => {
  const figures = [
    { perSecond: 10, p99: 10 },
    { perSecond: 20, p99: 100 },
    { perSecond: 0, p99: Number.NaN },
  ];
  const chart = overloadChart(
    figures.map((one, i) => ({ load: 10 ** i, rows: [rowOf(HOLDFAST, one)] })),
    'light',
  );
  expect(chart).toContain('points="75,160 175,40 275,280"');
  expect(chart).toContain('points="375,160 475,40"');
});

test('saving the part adds its charts and its table, and changes no other figure', () => {
  const others = savedResults(PART_IDS.filter((id) => id !== 'overload'));
  const rows = [rowOf(HOLDFAST, { perSecond: 12.3, p99: 45, runs: 1 })];
  const tables = ['capacity', ...OVERLOADS].map(
    (id): Table => ({ id: `overload-${id}`, title: '', columns: COLUMNS, rows, aims: [], notes: [] }),
  );
  const part = { id: 'overload', what: '', tookMs: 1, tables, unhandled: [] };
  const result = { ...(others[0] as Result), commit: 'abc1234', busy: 0, parts: [part] };
  const filesOf = (results: readonly Result[]) =>
    new Map(generatedFiles(results).map(([file, text]) => [file.pathname.split('/').at(-1), text]));
  const [before, after] = [filesOf(others), filesOf([...others, result])];

  const changed = [...after.keys()].filter((name) => after.get(name) !== before.get(name));
  expect(changed).toEqual(['benchmarks.md', 'overload-light.svg', 'overload-dark.svg', 'README.md']);
  const lines = after.get('benchmarks.md')?.split('\n');
  expect(lines).toContain('|**Holdfast**|12.3|12.3|12.3|12.3|1.0|');
  const removed = before
    .get('benchmarks.md')
    ?.split('\n')
    .filter((line) => !lines?.includes(line));
  expect(removed).toEqual(['Not measured.']);
});
