import { findServer, startServer } from '@holdfast/testkit';
import { beforeAll, describe, expect, test } from 'vitest';
import { longestLine, starter, survivors } from '../../common/test/started.ts';
import type { Change, Result } from '../src/result.ts';

const start = starter(new URL('../dist/main.js', import.meta.url));
/** Long for a query that waits for nothing, short for a busy machine. */
const BUSY_MS = 2_000;

/** Unpack a server first if necessary, so that it does not count against a test's timeout. */
beforeAll(() => findServer(), 200_000);

/**
 * Only the two full runs overlap, as they mostly wait. A program that is starting would starve the leases of
 * one that is running.
 */
describe('the soft-cap example', { timeout: 120_000 }, () => {
  test.concurrent('--json prints one document: the database never sees more than the limits allow', {
    tags: ['nightly'],
  }, async () => {
    const { code, stdout, stderr } = await start(['--json']).ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const result: Result = JSON.parse(stdout);
    expect(result).toMatchObject({ workers: 4, tasks: 6, interrupted: 0, lost: 0 });
    expect(result.changes.map(({ from, to }) => [from, to])).toEqual([
      [0, 4],
      [4, 10],
      [10, 3],
      [3, 3],
      [3, 6],
      [6, 8],
    ]);
    for (const change of result.changes) expectWithinLimit(change);
    expectDrained(result.changes[2] as Change);
    expect(result.end).toEqual({ limit: 8, held: 0, waiting: 0 });
    expectTimeline(result);
  });

  function expectWithinLimit({ from, to, max, maxAfterReached, tooMany, servedAfterMs }: Change): void {
    expect(max).toBeLessThanOrEqual(Math.max(from, to));
    expect(maxAfterReached).toBeLessThanOrEqual(to);
    expect(maxAfterReached).toBeGreaterThan(0);
    expect(tooMany).toBe(0);
    if (to > from) expect(max).toBeGreaterThan(from);
    if (servedAfterMs !== null) expect(servedAfterMs).toBeLessThan(BUSY_MS);
  }

  function expectDrained({ to, holders, endedBefore, reachedAfterMs, admittedAfterMs }: Change): void {
    expect(holders).toBeGreaterThan(to);
    expect(endedBefore).toBeGreaterThan(holders - to);
    expect(admittedAfterMs).toBeGreaterThanOrEqual(reachedAfterMs ?? Number.POSITIVE_INFINITY);
  }

  function expectTimeline({ timeline }: Result): void {
    expect(new Set(timeline.map(({ limit }) => limit))).toEqual(new Set([4, 10, 3, 6, 8]));
    for (const { limit = 0, held, free, waiting } of timeline) {
      expect(free).toBe(Math.max(0, limit - held));
      expect(held + waiting).toBeLessThanOrEqual(24);
    }
  }

  test.concurrent('prints plain text and leaves the REDIS_URL server unchanged', {
    tags: ['nightly'],
  }, async () => {
    await using server = await startServer({ password: 'se/cr et' });
    await server.command('SET', 'mine', 'untouched');
    const { code, stdout, stderr } = await start([], { REDIS_URL: server.url }).ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(stdout).toMatch(/6 more queries began within [\d.,]+ ms of the deployment/);
    expect(stdout).toMatch(/3 more queries began within [\d.,]+ ms of calling setLimit\(6\)/);
    expect(stdout).toMatch(/2 more queries began within [\d.,]+ ms of calling removeLimit\(\)/);
    expect(stdout).toMatch(/first waiter admitted when \d+ of \d+ had ended/);
    expect(stdout).toContain('Redis: limit 8, 0 held, 0 waiting');
    expect(stdout).not.toContain('\x1b');
    expect(stdout).not.toMatch(/se(\/|%2F)cr/);
    expect(longestLine(stdout)).toBeLessThanOrEqual(80);
    expect(await server.command('KEYS', '*')).toEqual(['mine']);
  });

  async function interruptAt(moment: string): Promise<void> {
    const program = start();
    await program.printed(moment);
    const below = program.interrupt();
    expect(below.filter(({ command }) => command.includes('worker.js'))).not.toEqual([]);
    expect((await program.ended).code).toBe(130);
    expect(survivors(below)).toEqual([]);
  }

  test.each(['1  The limit is 4', '3  The operator lowers it'])(
    'Ctrl-C at "%s" exits with 130 and leaves no process behind',
    { tags: ['nightly'] },
    interruptAt,
  );

  test('without any server it prints a one-line error', async () => {
    const { code, stdout, stderr } = await start([], { HOLDFAST_TEST_SERVERS: 'none' }).ended;
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
    expect(stderr).toMatch(/^This example needs a Redis or Valkey server[^\n]+\.\n$/);
  });

  test('--help prints the usage', async () => {
    const { code, stdout } = await start(['--help']).ended;
    expect(code).toBe(0);
    expect(stdout).toMatch(/^Usage: npm run soft-cap /);
  });
});
