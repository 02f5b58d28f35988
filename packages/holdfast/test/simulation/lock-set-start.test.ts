/** The time limits of an `all()` count from the moment at which it has every part. */
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
import { cooldownFor } from '../model/model.ts';
import { inVirtualTime, sleep } from './distant.ts';

async function occupy(holdfast: Holdfast, name: string, ms: number): Promise<void> {
  const lease = await holdfast.lock(name).acquire();
  void sleep(ms).then(() => lease.release());
}

async function msUntilFree(holdfast: Holdfast, name: string): Promise<number> {
  const from = performance.now();
  return await holdfast.lock(name).use(() => performance.now() - from, { waitMs: 60_000 });
}

describe.each([150, 1_800, 4_500])('after waiting %d ms for its second lock', (busyMs) => {
  test.each([true, false])('a set has its ttl, with renew: %s', (renew) =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ roundTripMs: 2 }), open().holdfast];
      await occupy(other, 'b', busyMs);
      const leases = await holdfast.all(['a', 'b']).acquire({ ttlMs: 2_000, renew });
      expect(leases.remainingMs()).toBeGreaterThan(1_800);
      await sleep(2_000);
      expect(leases.leases.map(({ isHeld }) => isHeld)).toEqual([renew, renew]);
    }),
  );

  test.each([
    { ttlMs: 600, renew: true },
    { ttlMs: 10_000, renew: true },
    { ttlMs: 10_000, renew: false },
  ])('a set has its maxHoldMs and no more, with %o', (options) =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ roundTripMs: 2 }), open().holdfast];
      await occupy(other, 'b', busyMs);
      const leases = await holdfast.all(['a', 'b']).acquire({ ...options, maxHoldMs: 2_000 });
      await sleep(options.renew ? 1_980 : 1_800);
      expect(leases.isHeld).toBe(true);
      await sleep(options.renew ? 40 : 220);
      expect(leases.leases.map(({ lost }) => lost?.reason)).toEqual(['max-hold', 'max-hold']);
      // The server keeps a lease a ninth longer than `maxHoldMs`, as a margin for drift, and then for its cooldown.
      await sleep(220 + cooldownFor({ ...options, maxHoldMs: 2_000 }));
      expect((await other.inspect('a')).state).toBe('free');
    }),
  );

  test.each(['is released', 'loses its server'])('a set that %s keeps its minHoldMs', (how) =>
    inVirtualTime(async (open) => {
      const [{ holdfast, cut }, other] = [open({ roundTripMs: 2 }), open().holdfast];
      await occupy(other, 'b', busyMs);
      const leases = await holdfast.all(['a', 'b']).acquire({ ttlMs: 1_000, minHoldMs: 3_000 });
      const freed = msUntilFree(other, 'a');
      if (how === 'is released') await leases.release();
      else cut();
      expect(await freed).toBeGreaterThan(2_990);
    }),
  );
});

test('a short wait counts for neither minHoldMs nor maxHoldMs, and costs no renewal', () =>
  inVirtualTime(async (open) => {
    const [{ holdfast }, other] = [open({ roundTripMs: 2 }), open().holdfast];
    let renewals = 0;
    holdfast.on('renewed', () => renewals++);
    await occupy(other, 'b', 900);
    const leases = await holdfast.all(['a', 'b']).acquire({ minHoldMs: 1_000, maxHoldMs: 20_000 });
    expect(renewals).toBe(0);
    await leases.release();
    expect(await msUntilFree(other, 'a')).toBeGreaterThan(990);
  }));

test('a free set costs no renewal, even on a slow link', () =>
  inVirtualTime(async (open) => {
    const { holdfast } = open({ roundTripMs: 100, sharded: true });
    const set = holdfast.all(['a', 'b', 'c'], { ttlMs: 1_500 });
    await set.use(() => {});
    let renewals = 0;
    holdfast.on('renewed', () => renewals++);
    expect(await set.use(() => renewals)).toBe(0);
  }));

test('a reentrant part leaves the limits of the outer call as they are', () =>
  inVirtualTime(async (open) => {
    const [{ holdfast }, other] = [open(), open().holdfast];
    const lock = holdfast.lock('a', { reentrant: true, maxHoldMs: 2_000 });
    const outer = await lock.acquire();
    await occupy(other, 'b', 1_500);
    const leases = await holdfast.all([lock, 'b']).acquire({ within: outer });
    expect(leases.remainingMs()).toBeLessThan(500);
  }));

describe('if the last renewal gets no reply', () => {
  const outcomeWith = (optionsOf: () => object) =>
    inVirtualTime(async (open) => {
      const [{ holdfast, cut }, other] = [open({ roundTripMs: 2 }), open().holdfast];
      await occupy(other, 'b', 2_000);
      holdfast.on('acquired', ({ name }) => name === 'b' && cut());
      const startedAt = performance.now();
      const outcome = await holdfast
        .all(['a', 'b'])
        .acquire(optionsOf())
        .then(
          ({ isHeld }) => isHeld,
          ({ name }: Error) => name,
        );
      return [outcome, Math.round((performance.now() - startedAt) / 100) * 100];
    });

  test('the set starts at its deadline with what it has', async () => {
    expect(await outcomeWith(() => ({ waitMs: 3_000 }))).toEqual([true, 3_000]);
  });

  test('with a longer wait, it starts when the renewal times out', async () => {
    expect(await outcomeWith(() => ({ waitMs: 30_000 }))).toEqual([true, 5_000]);
  });

  test('a signal still ends the call', async () => {
    const abortedSoon = () => {
      const controller = new AbortController();
      setTimeout(() => controller.abort(), 2_470);
      return { signal: controller.signal };
    };
    expect(await outcomeWith(abortedSoon)).toEqual(['AbortError', 2_500]);
  });
});
