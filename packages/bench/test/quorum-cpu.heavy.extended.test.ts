// @module-tag nightly
import { expect, test } from 'vitest';
import { quorumCpu } from '../src/parts/quorum-cpu.ts';
import { fillPage } from '../src/report/page.ts';
import { runParts } from '../src/run.ts';

test('a quick run gives the page four figures for every library', { timeout: 300_000 }, async () => {
  const result = await runParts([quorumCpu], { quick: true, progress: () => {} });
  const page = fillPage('<!-- generated: quorum-cpu --><!-- end -->', [result]);
  expect(page.match(/^\|[^|]+(\|(† )?[1-9][\d,]*){4}\|$/gm)).toHaveLength(4);
  expect(page).toContain('|**Holdfast, one server**|');
});
