import { expect, test } from 'vitest';
import type { Part } from '../src/part.ts';
import { runParts } from '../src/run.ts';

const part = (id: string, run: Part['run']): Part => ({ id, what: `the ${id}`, run });
const healthy = part('healthy', async ({ progress }) => {
  progress('halfway');
  return [];
});
const broken = part('broken', async () => {
  throw new Error('no luck');
});

test('reports each part as it ends, and continues after a failure', async () => {
  const log: string[] = [];
  const settings = { quick: true, progress: (text: string) => void log.push(text) };
  const result = await runParts([broken, healthy], settings, ({ parts }) =>
    log.push(parts.map(({ id }) => id).join()),
  );
  expect(log).toEqual([
    'the broken',
    '  broken FAILED: no luck',
    'broken',
    'the healthy',
    '  healthy: halfway',
    'healthy',
  ]);
  expect(result.parts).toMatchObject([
    { id: 'broken', tables: [], failed: 'no luck' },
    { id: 'healthy', tables: [] },
  ]);
  expect(result.parts[1]?.failed).toBeUndefined();
});
