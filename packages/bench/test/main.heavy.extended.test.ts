/** End-to-end tests of the built program. They assert no speed. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { downloadEnv } from '../../testkit/src/index.ts';
import { CASES } from '../src/parts/features/cases/index.ts';
import { MANY_HELD } from '../src/parts/features/cases/many-held.ts';
import { PART_IDS } from '../src/parts/index.ts';
import type { Result } from '../src/run.ts';

const run = promisify(execFile);
const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url));

const bench = (...args: string[]) =>
  run(process.execPath, [MAIN, ...args], { env: downloadEnv(), maxBuffer: 1e8 });

test('a quick run covers every part, library and target', {
  timeout: 900_000,
  tags: ['nightly'],
}, async () => {
  const { stdout, stderr } = await bench('--all', '--quick', '--json');
  const result = JSON.parse(stdout) as Result;
  expect(result.parts.map(({ id, failed }) => [id, failed])).toEqual(PART_IDS.map((id) => [id, undefined]));
  const tables = result.parts.flatMap((part) => part.tables);
  for (const { id, rows } of tables) {
    const ours = rows.filter(({ role }) => role === 'holdfast');
    expect(ours.length, id).toBeGreaterThan(0);
    for (const { figures, word } of ours) {
      expect(Object.values(figures), `${id}: ${word}`).toContainEqual(expect.any(Number));
      expect(word ?? '', id).not.toMatch(/OVERLAPS|did not run|not within/);
    }
  }
  const measured = new Set(
    tables.flatMap(({ rows }) =>
      rows.filter(({ figures }) => Object.values(figures).some((one) => one !== null)).map(({ id }) => id),
    ),
  );
  for (const id of [
    'floor',
    'redlock4',
    'redlock5',
    'sesamecare',
    'redis-semaphore',
    'redlock-universal',
    'node-redisson',
    'simple-redis-mutex',
    'holdfast-transact',
    'watch',
    'script',
  ])
    expect(measured).toContain(id);
  expect([...CASES, ...MANY_HELD].filter(({ name }) => !measured.has(name))).toEqual([]);
  expect(tables.flatMap(({ aims }) => aims)).toHaveLength(29);
  expect(stderr).toContain('market: round 1 of 3 …');
});

test('--list prints the parts, and --only selects one or rejects an unknown name', async () => {
  const { stdout } = await bench('--list');
  expect(
    stdout
      .trim()
      .split('\n')
      .map((line) => line.split(' ')[0]),
  ).toEqual(PART_IDS);
  const one = JSON.parse((await bench('--quick', '--json', '--only', 'weight')).stdout) as Result;
  expect(one.parts.map(({ id }) => id)).toEqual(['weight']);
  await expect(bench('--only', 'lunch')).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining('expected one of uncontended'),
  });
});

test('--case runs only the matching features, or lists them all', { timeout: 120_000 }, async () => {
  const { stdout, stderr } = await bench('--quick', '--json', '--case', 'GUARD', '--case', 'connections');
  const rows = (JSON.parse(stdout) as Result).parts
    .flatMap(({ tables }) => tables)
    .flatMap(({ rows }) => rows);
  expect(rows.map(({ id }) => id)).toEqual(['guard(), 2 writes', 'Fastify, 50 connections, 1 ms of work']);
  for (const { figures, word } of rows) {
    expect(word).toBeUndefined();
    expect(figures.clientRatio).toBeCloseTo(Number(figures.clientUs) / Number(figures.peerClientUs));
    expect(figures.serverUs).toBeGreaterThan(0);
  }
  expect(stderr).toContain('features: 2 of 2, Fastify');
  await expect(bench('--case', 'lunch')).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining('holdfast run'),
  });
});

test.each(['--quick', '--case=lock'])('rejects --save with %s', async (option) => {
  await expect(bench('--save', option)).rejects.toMatchObject({ code: 2 });
});
