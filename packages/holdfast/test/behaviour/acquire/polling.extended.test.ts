/** Waiters poll rarely, but never stop polling. */
import { describe, expect, test } from 'vitest';
import type { Lease } from '../../../src/index.ts';
import { waitedForAWhile } from '../../suites/listening.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { type HandOff, handOffsDuring } from '../support/hand-offs.ts';
import { ioredis, several } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { commandCounts, freshName, holderOf, isHeldBy, queued, queueKey } from '../support/server.ts';
import { pass } from '../support/time.ts';
import { startWaiters } from '../support/waiters.ts';

const server = sharedServer();

/** How many commands clients and scripts have sent so far, excluding the test's own probes. */
async function commandsSent(): Promise<number> {
  const counts = await commandCounts(server);
  const names = ['evalsha', 'eval', 'publish', 'subscribe', 'set', 'get', 'info'];
  return names.reduce((sum, name) => sum + (counts.get(name) ?? 0), 0);
}

describe('an unusable remaining ttl', () => {
  test.each([
    { what: 'a foreign lock without an expiry', set: ['x'], withinMs: 500 },
    { what: 'a lock of ours without an expiry', set: ['hf1-x.y:1'], withinMs: 500 },
    { what: 'a foreign lock that lasts for years', set: ['x', 'PX', '100000000000'], withinMs: 500 },
    {
      what: 'a lock of ours that lasts for years',
      set: ['hf1-x.y:1', 'PX', '100000000000'],
      withinMs: 5_500,
    },
  ])('$what causes neither an endless wait nor busy polling', async ({ set, withinMs }) => {
    paceClock(server);
    await using waiter = ioredis(server.port);
    const name = freshName();
    await server.command('SET', name, ...set);
    const waiting = waiter.holdfast.lock(name).acquire({ waitMs: 9_000 });
    await queued(server, name, 1);
    const before = await commandsSent();
    await pass(500);
    expect((await commandsSent()) - before).toBeLessThan(30);
    await server.command('DEL', name);
    const deletedAt = performance.now();
    await using lease = await waiting;
    expect(performance.now() - deletedAt).toBeLessThan(withinMs);
    expect(await isHeldBy(server, lease)).toBe(true);
  });

  test('a lock that is freed silently between two polls is noticed in time', async () => {
    paceClock(server);
    await using waiter = ioredis(server.port);
    const name = freshName();
    const setAt = Date.now();
    await server.command('SET', name, 'x', 'PX', 300);
    const from = performance.now();
    await using lease = await waiter.holdfast.lock(name).acquire();
    expect(Date.now() - setAt).toBeGreaterThan(250);
    expect(performance.now() - from).toBeLessThan(800);
    expect(await isHeldBy(server, lease)).toBe(true);
  });
});

describe('a queue', () => {
  test.each([1, 5])(
    'of fifty waiters in %i processes costs a handful of commands each',
    async (processes) => {
      paceClock(server);
      await using holder = ioredis(server.port);
      await using waiters = several(server.port, processes);
      const name = freshName();
      const lease = await holder.holdfast.lock(name, { ttlMs: 60_000, renewEveryMs: 200 }).acquire();
      const before = await commandsSent();
      const served = Array.from({ length: 50 }, (_, i) =>
        waiters.all[i % processes]?.holdfast.lock(name).use((mine: Lease) => mine.fencingToken),
      );
      await queued(server, name, 50);
      const joined = await commandsSent();
      await pass(1_000);
      const waited = await commandsSent();
      // Five renewals, and one poll per process.
      expect(waited - joined).toBeLessThan(20 + 8 * processes);
      await lease.release();
      const tokens = await Promise.all(served);
      const all = (await commandsSent()) - before;
      expect(all / 50).toBeLessThan(12);
      expect(new Set(tokens).size).toBe(50);
    },
  );

  test('of five thousand dead waiters does not stop the server, nor delay the live one', async () => {
    paceClock(server);
    await using holder = ioredis(server.port);
    await using live = ioredis(server.port);
    const name = freshName();
    const lease = await holder.holdfast.lock(name, { ttlMs: 600_000 }).acquire();
    await using dead = startWaiters(server.port, name, { count: 5_000 });
    await queued(server, name, 5_000);
    const waiting = live.holdfast.lock(name).acquire();
    await queued(server, name, 5_001);
    await waitedForAWhile(server, queueKey(name));
    await dead.kill9();
    const handOffs = await handOffsDuring(server, async () => {
      const releasedAt = performance.now();
      expect(await lease.release()).toBe('released');
      const next = await waiting;
      expect(performance.now() - releasedAt).toBeLessThan(1_000);
      expect(await isHeldBy(server, next)).toBe(true);
    });
    // Other clients are served between two script calls.
    expect(Math.max(...handOffs.map(({ pops }) => pops))).toBe(500);
  });

  test('of five thousand live waiters: a hand-off costs the server no more than with one', {
    tags: ['nightly'],
  }, async () => {
    const [alone] = await firstHandOffs(1);
    const contended = await firstHandOffs(5_000);
    expect(contended).toHaveLength(20);
    for (const { commands } of contended)
      expect(commands.length).toBeLessThanOrEqual(alone?.commands.length ?? 0);
    // A command that walks the queue slows down every call, a pause of the machine only some.
    expect(Math.min(...contended.map(({ tookUs }) => tookUs))).toBeLessThan(1_000);
  });

  /** Up to twenty hand-offs at the head of a queue of that length. */
  async function firstHandOffs(length: number): Promise<HandOff[]> {
    await using holder = ioredis(server.port);
    await using waiter = ioredis(server.port);
    const name = freshName();
    let lease = await holder.holdfast.lock(name, { ttlMs: 30_000 }).acquire();
    // With this ttl the first hand-off is an offer, however long the queue took to build.
    const lock = waiter.holdfast.lock(name, { ttlMs: 60_000, waitMs: 60_000 });
    const waits = Array.from({ length }, () => lock.acquire());
    const settled = Promise.allSettled(waits);
    await queued(server, name, length);
    const handOffs = await handOffsDuring(server, async () => {
      for (const next of waits.slice(0, 20)) {
        expect(await lease.release()).toBe('released');
        lease = await next;
      }
    });
    expect(await holderOf(server, name)).toBe(lease.holderId);
    await waiter.holdfast.close();
    await settled;
    await queued(server, name, 0);
    return handOffs;
  }
});
