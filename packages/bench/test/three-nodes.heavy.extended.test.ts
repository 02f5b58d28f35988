// @module-tag nightly
import { expect, test } from 'vitest';
import { threeNodes } from '../src/parts/three-nodes/three-nodes.ts';
import { fillPage } from '../src/report/page.ts';
import { runParts } from '../src/run.ts';

test('a quick run gives the page a row for every library and workload', { timeout: 600_000 }, async () => {
  const result = await runParts([threeNodes], { quick: true, progress: () => {} });
  const tables = result.parts.flatMap((part) => part.tables);
  expect(tables.map(({ rows }) => rows.map(({ id }) => id))).toEqual([
    ['holdfast', 'redis-semaphore', 'redlock5', 'holdfast-control'],
    ['holdfast', 'redis-semaphore', 'redlock5', 'redlock5-best', 'holdfast-control'],
    ['holdfast', 'redis-semaphore', 'holdfast-control'],
    ['holdfast', 'redis-semaphore', 'holdfast-control', 'holdfast-one-server'],
  ]);
  for (const { role, figures, word } of tables.flatMap(({ rows }) => rows))
    expect(figures.overLimit, word).toEqual(role === 'holdfast' ? 0 : expect.any(Number));
  const page = fillPage('<!-- generated: quorum --><!-- end -->', [result]);
  expect(page.match(/^\|.*\|\d+\|$/gm)).toHaveLength(16);
  expect(page).toContain('|weighted semaphore, 2 ms round trip|**Holdfast**|');
});
