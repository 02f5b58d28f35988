import { closedPort, findServer, startServer } from '@holdfast/testkit';
import { beforeAll, describe, expect, test } from 'vitest';
import { longestLine, starter, survivors } from '../../common/test/started.ts';
import type { Result } from '../src/result.ts';

const startProgram = starter(new URL('../dist/main.js', import.meta.url));
/**
 * The program allows for delays of half a ttl, and cannot tell at its start how busy the machine will become.
 */
const start: typeof startProgram = (args, env) => startProgram(args, { STREAMING_TTL_MS: '3000', ...env });
/** Unpack a server first if necessary, so that it does not count against a test's timeout. */
beforeAll(() => findServer(), 200_000);

/**
 * Only the two full runs overlap, as they mostly wait. A program that is starting would starve the leases of
 * one that is running.
 */
describe('the streaming example', { timeout: 120_000 }, () => {
  test.concurrent('--json prints one document: never more connections than slots, despite failures', {
    tags: ['nightly'],
  }, async () => {
    const { code, stdout, stderr } = await start(['--json']).ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const result: Result = JSON.parse(stdout);
    expect(result).toMatchObject({ seats: 4, subscribers: 7 });
    expect(result.connections.total).toBe(8);
    expect(result.connections.maxOpen).toBe(4);
    expect(result.seated).toEqual(['A', 'B', 'C', 'D', 'E', 'F', 'G', 'B']);
    expect(result.end).toEqual({ held: 0, waiting: 0, allAtOnce: true, oneMore: false });
    expectPartition(result);
    expectHandOffs(result);
  });

  function expectPartition({ cutOff, ttlMs }: Result): void {
    const busyMs = ttlMs / 2; // a busy machine may run a process late by some of this
    expect(cutOff).toMatchObject({ subscriber: 'B', next: 'F', reason: 'expired' });
    expect(cutOff.leaseEndsAfterMs).toBeLessThanOrEqual(ttlMs);
    expect(cutOff.toldAfterMs).toBeLessThan(cutOff.leaseEndsAfterMs + busyMs);
    // If B's timer fires late, the server closes its connection first, because F has a newer fencing token.
    if (!cutOff.displaced) expect(cutOff.toldAfterMs).toBeLessThanOrEqual(cutOff.closedAfterMs);
    expect(cutOff.closedAfterMs).toBeLessThanOrEqual(cutOff.nextConnectedAfterMs);
    expect(cutOff.nextAfterMs).toBeGreaterThan(cutOff.leaseEndsAfterMs + ttlMs / 2);
    expect(cutOff.pushedMeanwhile).toBeGreaterThan(0);
  }

  function expectHandOffs({ handedOver, returned, killed, kept, ttlMs }: Result): void {
    const busyMs = ttlMs / 2;
    expect(handedOver).toMatchObject({ left: 'D', next: 'E' });
    expect(handedOver.nextAfterMs).toBeLessThan(ttlMs / 2);
    expect(returned).toMatchObject({ left: 'A', next: 'B' });
    expect(killed).toMatchObject({ subscriber: 'C', next: 'G' });
    expect(killed.nextAfterMs).toBeGreaterThan(killed.leftMs ?? ttlMs);
    expect(killed.nextAfterMs).toBeLessThan(ttlMs * 1.5 + busyMs);
    expect(kept).toMatchObject({ subscriber: 'A', sameToken: true, missed: 0 });
    expect(kept.ttls).toBeGreaterThan(10);
    expect(kept.renewals).toBeGreaterThan(10);
    expect(Number.isSafeInteger(kept.token)).toBe(true);
  }

  test.concurrent('prints plain text and leaves the REDIS_URL server unchanged', {
    tags: ['nightly'],
  }, async () => {
    await using server = await startServer({ password: 'se/cr et' });
    await server.command('SET', 'mine', 'untouched');
    const { code, stdout, stderr } = await start([], { REDIS_URL: server.url }).ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(stdout).toContain('waiting in this order: E, F, G');
    expect(stdout).toMatch(/never more than 4 at once/);
    expect(stdout).toMatch(/lease\.signal aborts in B \.+ [\d,]+ ms/);
    expect(stdout).not.toContain('\x1b');
    expect(stdout).not.toMatch(/se(\/|%2F)cr/);
    expect(longestLine(stdout)).toBeLessThanOrEqual(80);
    expect(await server.command('KEYS', '*')).toEqual(['mine']);
  });

  async function interruptAt(moment: string): Promise<void> {
    const program = start();
    await program.printed(moment);
    const below = program.interrupt();
    expect(below.filter(({ command }) => command.includes('subscriber-worker.js'))).not.toEqual([]);
    expect((await program.ended).code).toBe(130);
    expect(survivors(below)).toEqual([]);
  }

  test.each(['1  The slots fill', 'Nothing gets through', 'SIGKILL'])(
    'Ctrl-C at "%s" exits with 130 and leaves no process behind',
    { tags: ['nightly'] },
    interruptAt,
  );

  test('without any server, or with a wrong REDIS_URL, it prints a one-line error', async () => {
    const none = await start([], { HOLDFAST_TEST_SERVERS: 'none' }).ended;
    expect(none).toMatchObject({ code: 1, stdout: '' });
    expect(none.stderr).toMatch(/^This example needs a Redis or Valkey server[^\n]+\.\n$/);
    const url = `redis://me:hush@127.0.0.1:${await closedPort()}`;
    const wrong = await start([], { REDIS_URL: url }).ended;
    expect(wrong).toMatchObject({ code: 1, stdout: '' });
    expect(wrong.stderr).toMatch(/^REDIS_URL: [^\n]+\.\n$/);
    expect(wrong.stderr).not.toContain('hush');
  });

  test('--help prints the usage', async () => {
    const { code, stdout } = await start(['--help']).ended;
    expect(code).toBe(0);
    expect(stdout).toMatch(/^Usage: npm run streaming /);
  });
});
