/** With `localTurns`, a turn gets the lease that it has requested, whatever the turn before it did. */
import { describe, expect, test } from 'vitest';
import type { Holdfast, Lease } from '../../src/index.ts';
import { sleep } from '../model/time.ts';
import { inMemory } from './in-memory.ts';

const TTL_MS = 3_000;
const COOLDOWN_MS = TTL_MS / 2;

describe.each([
  { kind: 'lock', of: (holdfast: Holdfast) => holdfast.lock('till') },
  { kind: 'semaphore', of: (holdfast: Holdfast) => holdfast.semaphore('till', { limit: 1 }) },
])('a $kind', ({ of }) => {
  /** Both callers wait before their process gets the lease, so they are in one round. */
  async function round(holdfast: Holdfast, rival: Holdfast) {
    const before = await of(rival).acquire();
    const acquire = () => of(holdfast).acquire({ ttlMs: TTL_MS });
    const [first, second] = [acquire(), acquire()];
    await sleep(50);
    await before.release();
    return { first: await first, second };
  }

  test.each<[string, (lease: Lease) => unknown]>([
    ['does nothing', () => {}],
    ['lowers its ttl', (lease) => lease.renew(200)],
    ['raises its ttl', (lease) => lease.renew(60_000)],
    ['works for a moment', () => sleep(100)],
    ['works until just before a renewal', () => sleep(TTL_MS / 3 - 50)],
    ['stops renewing', (lease) => Promise.all([lease.stopRenewing(), sleep(TTL_MS - 100)])],
    ['expires', (lease) => Promise.all([lease.stopRenewing(), sleep(TTL_MS + 100)])],
  ])('lasts one ttl in the turn after one that %s', (_, work) =>
    inMemory(async (open) => {
      const rival = open();
      const { first, second } = await round(open({ localTurns: true }), rival);
      await work(first);
      const released = first.release();
      const lease = await second;
      const startedAt = performance.now();
      await released;
      lease.stopRenewing();
      expect(lease.fencingToken).toBeGreaterThan(first.fencingToken);
      expect(lease.remainingMs()).toBeGreaterThan(TTL_MS - 150);
      const next = await of(rival).acquire();
      expect(lease.isHeld).toBe(false);
      expect(next.fencingToken).toBeGreaterThan(lease.fencingToken);
      expect(performance.now() - startedAt).toBeGreaterThan(TTL_MS + COOLDOWN_MS - 150);
      expect(performance.now() - startedAt).toBeLessThan(TTL_MS + COOLDOWN_MS + 500);
    }),
  );

  test('serves the next caller if a turn expires and is never released', () =>
    inMemory(async (open) => {
      const { first, second } = await round(open({ localTurns: true }), open());
      first.stopRenewing();
      expect((await second).isHeld).toBe(true);
      expect(first.isHeld).toBe(false);
    }));

  test('is free for a later caller after the cooldown if a turn has expired and is never released', () =>
    inMemory(async (open) => {
      const holdfast = open({ localTurns: true, ttlMs: TTL_MS });
      (await of(holdfast).acquire()).stopRenewing();
      await sleep(TTL_MS + 100);
      expect(await of(holdfast).tryAcquire()).toBeUndefined();
      await sleep(COOLDOWN_MS);
      expect((await of(holdfast).acquire({ waitMs: 100 })).isHeld).toBe(true);
    }));

  test('starts no turn on a lease that another process has removed', () =>
    inMemory(async (open) => {
      const rival = open();
      const { first, second } = await round(open({ localTurns: true }), rival);
      await sleep(50);
      await of(rival).forceRelease(first.fencingToken);
      await first.release();
      expect((await second).isHeld).toBe(true);
      expect(await of(rival).tryAcquire()).toBeUndefined();
    }));
});
