import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { atLeast, atMost, isMet, type Row, ratioOf, rowOf, type Table } from '../src/part.ts';
import { defaultParts, PART_IDS } from '../src/parts/index.ts';
import { numberText } from '../src/report/figures.ts';
import { fullReport } from '../src/report/markdown.ts';
import { fillPage } from '../src/report/page.ts';
import { generatedFiles, savedResults } from '../src/report/save.ts';
import { textOf } from '../src/report/text.ts';
import type { Result } from '../src/run.ts';

const who = (id: string, role: Row['role']) => ({ id, label: `the ${id}`, role });
const rows: Row[] = [
  rowOf(who('floor', 'floor'), { us: 100, use: 99 }),
  rowOf(who('holdfast', 'holdfast'), { us: 120, use: 80.04 }),
  rowOf(who('quick', 'rival'), { us: 110, use: 20 }, 'gave up 3 times'),
  rowOf(who('broken', 'rival'), { us: Number.NaN }, 'did not run: <no luck>'),
];
const table: Table = {
  id: 'fixture',
  title: 'A <table>',
  columns: [
    { id: 'us', label: 'µs', digits: 0, better: 'less' },
    { id: 'use', label: 'in use, %', digits: 1, better: 'more' },
  ],
  rows,
  aims: [
    atMost('latency / best library', ratioOf(rows, 'holdfast', 'quick', 'us'), 1),
    atLeast('use', 80.04, 50),
    atMost('nobody there', Number.NaN, 1),
  ],
  notes: ['A note.'],
};
const result: Result = {
  date: '2026-12-02',
  quick: false,
  load: 0.1,
  busy: 0,
  machine: {
    cores: 2,
    cpu: 'a processor',
    memoryGb: 4,
    os: 'Debian 12',
    node: 'v20.20.2',
    server: 'Redis 7.0.15',
    versions: { redlock: '5.0.0', holdfast: '0.1.0' },
  },
  parts: [
    { id: 'one', what: 'what it is', tookMs: 1, tables: [table], unhandled: [] },
    { id: 'two', what: 'sad', tookMs: 1, tables: [], failed: 'the server is gone', unhandled: ['oh'] },
  ],
};

test('a target is met, missed or not measured', () => {
  expect(table.aims.map(isMet)).toEqual([false, true, undefined]);
});

test('the full report has every row, remark and note', () => {
  const report = fullReport([result]);
  for (const line of [
    '|**the holdfast**|120|80.0|',
    '|the broken|–|–|',
    '- the quick: gave up 3 times',
    'A note.',
  ])
    expect(report).toContain(line);
});

test('replaces only the generated blocks, and flags results from a busy machine', () => {
  const page = 'before\n<!-- generated: machine -->stale<!-- end -->\nafter';
  const filled = fillPage(page, [result]);
  expect(filled).toMatch(/^before\n.*Measured 2026-12-02 on 2 cores.*\nafter$/s);
  expect(filled).not.toMatch(/stale|Provisional|For one/);
  expect(fillPage(filled, [{ ...result, busy: 0.9 }])).toContain('Provisional');
  expect(() => fillPage(page.replace('machine', 'typo'), [])).toThrow('unknown block typo');
});

test('says which figures were measured with which Node', () => {
  const measured = (id: string, node: string): Result => ({
    ...result,
    machine: { ...result.machine, node },
    parts: [{ id, what: id, tookMs: 1, tables: [], unhandled: [] }],
  });
  const results = [
    measured('uncontended', 'v20.1.0'),
    measured('market', 'v24.1.0'),
    measured('weight', 'v20.1.0'),
  ];
  const filled = fillPage('<!-- generated: machine --><!-- end -->', results);
  expect(filled).toMatch(/For the free lock, the cold start\..*Node v20\.1\.0/);
  expect(filled).toMatch(/For the marketplace\..*Node v24\.1\.0/);
});

test('names the commit that was measured', () => {
  const results = [{ ...result, commit: 'abc1234' }];
  for (const text of [fillPage('<!-- generated: machine --><!-- end -->', results), fullReport(results)])
    expect(text).toContain('Measured 2026-12-02 at commit abc1234 ');
});

test('names the measured version, and does not present other builds as a release', () => {
  const page = '<!-- generated: machine --><!-- end -->';
  expect(fillPage(page, [{ ...result, version: '1.10.0' }])).toContain(': Holdfast 1.10.0, Node');
  expect(fillPage(page, [result])).toContain(': a build based on Holdfast 0.1.0, Node');
});

test('compares a target by the digits that are shown', () => {
  expect(isMet(atLeast('use', 0.9996, 1))).toBe(true);
  expect(isMet(atLeast('use', 0.9994, 1))).toBe(false);
  expect(isMet(atMost('latency', 1.004, 1))).toBe(true);
  expect(isMet(atMost('latency', 1.006, 1))).toBe(false);
});

test.each([
  { control: 109, isNoisy: false },
  { control: 111, isNoisy: true },
  { control: 90, isNoisy: true },
  { control: Number.NaN, isNoisy: true },
])('a control of $control against 100 makes a run too noisy: $isNoisy', ({ control, isNoisy }) => {
  const busy: Table = {
    ...table,
    id: 'busy',
    columns: [{ id: 'mean', label: 'mean', digits: 0 }],
    rows: [
      rowOf(who('holdfast', 'holdfast'), { mean: 100 }),
      rowOf(who('holdfast-control', 'holdfast'), { mean: control }),
    ],
  };
  const run = { ...result, parts: [{ id: 'overload', what: '', tookMs: 1, tables: [busy], unhandled: [] }] };
  for (const text of [textOf(run), fillPage('<!-- generated: headline --><!-- end -->', [run])]) {
    expect(text).toContain('busy lock: mean wait');
    expect(text.includes('too noisy')).toBe(isNoisy);
    expect(/busy lock: mean wait.*† 100/.test(text)).toBe(isNoisy);
  }
});

test("marks each noisy figure in the quorum's table, but none that was not measured", () => {
  const workload = (title: string, ours: Record<string, number>, control: Record<string, number>): Table => ({
    ...table,
    title,
    rows: [
      rowOf(who('holdfast', 'holdfast'), ours),
      rowOf(who('other', 'rival'), { us: 50 }),
      rowOf(who('holdfast-control', 'holdfast'), control),
    ],
  });
  const pageOf = (...tables: Table[]) =>
    fillPage('<!-- generated: quorum --><!-- end -->', [
      { ...result, parts: [{ id: 'three-nodes', what: '', tookMs: 1, tables, unhandled: [] }] },
    ]);
  const steady = workload('steady', { us: 0 }, { us: 0 });
  const page = pageOf(steady, workload('noisy', { us: 100, use: 80 }, { us: 120, use: 81 }));
  expect(page.split('\n').filter((line) => line.includes('†'))).toEqual([
    '|noisy|**the holdfast**|† 100|80.0|',
    expect.stringContaining('too noisy'),
  ]);
  expect(pageOf(steady)).not.toContain('†');
});

test("the frozen node's table names its own version, and leaves that of the other figures alone", () => {
  const older = { ...result, version: '1.11.0' };
  const parts = [{ id: 'frozen-node', what: '', tookMs: 1, tables: [table], unhandled: [] }];
  const results = [older, { ...result, version: '1.13.0', parts }];
  const machine = '<!-- generated: machine --><!-- end -->';
  expect(fillPage(machine, results)).toBe(fillPage(machine, [older]));
  const block = fillPage('<!-- generated: frozen-node --><!-- end -->', results);
  expect(block).toMatch(/\|the quick\|110\|.*did not run.*a processor.*Holdfast 1\.13\.0/s);
  expect(block).not.toContain('1.11.0');
});

test("the features' table names each peer, and leaves the peer's own figures to the full report", () => {
  const features: Table = {
    ...table,
    columns: [
      { id: 'peerUs', label: 'peer, µs', digits: 0 },
      { id: 'ratio', label: '/ peer', digits: 2, better: 'less' },
    ],
    rows: [{ ...rowOf(who('lock', 'holdfast'), { peerUs: 40, ratio: 1.5 }), peer: 'a Mutex' }],
  };
  const run = {
    ...result,
    parts: [{ id: 'features', what: '', tookMs: 1, tables: [features], unhandled: [] }],
  };
  const block = fillPage('<!-- generated: features --><!-- end -->', [run]);
  expect(block).toContain(
    '|case|peer|/ peer|\n|---|---|--:|\n|the lock|a Mutex|1.50|\n\nMeasured 2026-12-02',
  );
  expect(fullReport([run])).toContain('|the lock|a Mutex|40|1.50|');
  expect(textOf(run)).toMatch(/the lock.*a Mutex.*40.*1\.50/);
});

test('the terminal output shows remarks, targets and failures', () => {
  const text = textOf(result);
  for (const part of ['the quick: gave up 3 times', '1.09 ×, target ≤ 1 ×', 'MISSED', 'two FAILED'])
    expect(text).toContain(part);
});

test('rounds figures to three significant digits', () => {
  expect([0.0123456, 1.2345, 99.96, 12_345.6].map(numberText)).toEqual(['0.012', '1.23', '100', '12,346']);
  expect(numberText(null)).toBe('–');
});

test('the committed page and report match the committed results', () => {
  const required = defaultParts.map(({ id }) => id);
  expect(savedResults(required)).toHaveLength(required.length);
  for (const [file, text] of generatedFiles(savedResults(PART_IDS)))
    expect(readFileSync(file, 'utf8')).toBe(text);
});

test('results contain no host name or path', () => {
  expect(JSON.stringify(savedResults(PART_IDS))).not.toMatch(/\/(home|root|tmp|work|usr)\/|hostname/);
});
