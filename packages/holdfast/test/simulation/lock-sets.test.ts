/** What contention costs an `all()`, and how its wait ends. In virtual time, so the durations are exact. */
import { describe, expect, test } from 'vitest';
import type { AllPart, Holdfast } from '../../src/index.ts';
import { REPLY_GRACE_MS } from '../../src/util/deadline.ts';
import { inVirtualTime, sleep } from './distant.ts';
import { inMemory } from './in-memory.ts';

const namesOf = (count: number) => Array.from({ length: count }, (_, i) => `row:${1_000 + i}`);
const hold = (holdfast: Holdfast, parts: AllPart[], ms: number) =>
  holdfast
    .all(parts)
    .acquire()
    .then((leases) => void sleep(ms).then(() => leases.release()));
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'acquired',
    ({ name }: Error) => name,
  );

describe.each([
  { where: 'on one server', sharded: false },
  { where: 'on several shards', sharded: true },
])('$where', ({ sharded }) => {
  const names = namesOf(40);

  test.each([
    { which: 'the first lock is', busy: [0] },
    { which: 'a lock in the middle is', busy: [20] },
    { which: 'the last lock is', busy: [39] },
    { which: 'several locks are', busy: [3, 11, 12, 30] },
    { which: 'all locks are', busy: [...names.keys()] },
  ])('takes a few more round trips if $which busy for a moment', ({ busy }) =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ sharded, roundTripMs: 10 }), open().holdfast];
      await holdfast.all(names.slice(0, 2)).use(() => {});
      await Promise.all(busy.map((i) => hold(other, [names[i] as string], 100 + i / 2)));
      const startedAt = performance.now();
      const leases = await holdfast.all(names).acquire();
      expect(performance.now() - startedAt).toBeLessThan(120 + 7 * 10);
      expect(leases.leases.map(({ name, isHeld }) => isHeld && name)).toEqual(names);
    }),
  );

  test('takes a few more round trips if its semaphore is busy for a moment', () =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ sharded, roundTripMs: 10 }), open().holdfast];
      await hold(other, [other.semaphore('seats', { limit: 2 }), 'unrelated'], 200);
      await hold(other, [other.semaphore('seats', { limit: 2 })], 200);
      const startedAt = performance.now();
      await holdfast.all([holdfast.semaphore('seats', { limit: 2 }), ...names]).acquire();
      expect(performance.now() - startedAt).toBeLessThan(200 + 4 * 10);
    }));

  test('keeps only the earlier locks while it waits, and overtakes nobody', () =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ sharded }), open().holdfast];
      const some = namesOf(12);
      const order: string[] = [];
      await hold(other, [some[6] as string], 100);
      const early = other.lock(some[6] as string).use(() => order.push('early'));
      const set = holdfast.all(some, { minHoldMs: sharded ? 5_000 : 0 }).use(() => order.push('set'));
      await sleep(50);
      const states = await Promise.all(some.map(async (name) => (await other.inspect(name)).state));
      expect(states).toEqual(some.map((_, i) => (i <= 6 ? 'held' : 'free')));
      await Promise.all([early, set]);
      expect(order).toEqual(['early', 'set']);
    }));

  test('sends a linear number of keys if it has to wait for every lock', async () => {
    const keysFor = (count: number) =>
      inVirtualTime(async (open) => {
        const [{ holdfast, sent }, other] = [open({ sharded }), open().holdfast];
        await Promise.all(namesOf(count).map((name, i) => hold(other, [name], 3 * (i + 1))));
        await holdfast.all(namesOf(count)).acquire();
        return sent.reduce((sum, { keys }) => sum + keys.length, 0);
      });
    expect((await keysFor(60)) / (await keysFor(30))).toBeLessThan(2.5);
  });

  test('is found in a deadlock, however many locks it holds', () =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ sharded }), open().holdfast];
      const last = await other.lock(names.at(-1) as string).acquire();
      await sleep(10);
      const set = outcomeOf(holdfast.all(names).acquire());
      await sleep(10);
      await other.lock(names[17] as string).acquire({ within: last });
      expect(await set).toBe('DeadlockError');
    }));

  test.each([2, 4, 12])('uses a grant in the last moments of its wait, with %d locks', (count) =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ sharded, roundTripMs: 20 }), open().holdfast];
      const set = holdfast.all(namesOf(count));
      await set.use(() => {});
      await hold(other, [names[0] as string], 420);
      const startedAt = performance.now();
      await set.acquire({ waitMs: 500 });
      expect(performance.now() - startedAt).toBeLessThan(500);
    }),
  );

  test.each([2, 4, 12])('takes the rest of %d locks in one round trip, even after its deadline', (count) =>
    inVirtualTime(async (open) => {
      const { holdfast } = open({ sharded, roundTripMs: 20 });
      // Its own ttl keeps the first lock out of the script, so that its grant arrives 5 ms too late.
      const set = holdfast.all([holdfast.lock('first', { ttlMs: 20_000 }), ...namesOf(count - 1)]);
      await set.use(() => {});
      const startedAt = performance.now();
      await set.acquire({ waitMs: 15 });
      expect(performance.now() - startedAt).toBeLessThan(3 * 20);
    }),
  );

  test.each([20, 40, 120])('ends in time and never blames a healthy server %d ms away', (roundTripMs) =>
    inVirtualTime(async (open) => {
      const [{ holdfast }, other] = [open({ sharded, roundTripMs }), open().holdfast];
      const set = holdfast.all(namesOf(4));
      await set.use(() => {});
      const outcomes = new Set<string>();
      for (const busyMs of [100, 400, 460, 480, 498, 600]) {
        await hold(other, [names[0] as string], busyMs);
        const startedAt = performance.now();
        const call = set.acquire({ waitMs: 500 });
        const outcome = await outcomeOf(call);
        const tookMs = performance.now() - startedAt;
        expect(tookMs).toBeLessThanOrEqual(500 + REPLY_GRACE_MS + 2);
        if (outcome === 'acquired') await (await call).release();
        else expect(tookMs).toBeGreaterThanOrEqual(500);
        outcomes.add(outcome);
        await sleep(500);
        await other.all(namesOf(4)).use(() => {}, { waitMs: 0 });
      }
      expect([...outcomes]).toEqual(['acquired', 'AcquireTimeoutError']);
    }),
  );

  test('reports a server that has stopped replying to the later parts', () =>
    inVirtualTime(async (open) => {
      const [{ holdfast, cut }, other] = [open({ sharded, roundTripMs: 10 }), open().holdfast];
      await hold(other, [names[0] as string], 100);
      const call = outcomeOf(holdfast.all(namesOf(12)).acquire({ waitMs: 1_000 }));
      await sleep(90);
      cut();
      expect(await call).toBe('ConnectionError');
    }));
});

test('a call that fails with hundreds of locks releases all of them', () =>
  inVirtualTime(async (open) => {
    const [{ holdfast }, other] = [open(), open().holdfast];
    const names = namesOf(300);
    await other.lock(names.at(-1) as string).acquire();
    expect(await outcomeOf(holdfast.all(names).acquire({ waitMs: 20 }))).toBe('AcquireTimeoutError');
    expect(await other.all(names.slice(0, -1)).tryAcquire()).toBeDefined();
  }));

describe('callers that have waited in the process for a set with a semaphore', () => {
  const outcomesIf = (isUp: boolean) =>
    inVirtualTime(async (open) => {
      const [{ holdfast, cut }, other] = [open({ roundTripMs: 120 }), open().holdfast];
      const set = holdfast.all(['job', holdfast.semaphore('seats', { limit: 2 })]);
      await set.use(() => {});
      await hold(other, ['job'], 2_000);
      if (!isUp) cut();
      const calls: Promise<string>[] = [];
      for (let i = 0; i < 10; i++, await sleep(30)) calls.push(outcomeOf(set.acquire({ waitMs: 500 })));
      return await Promise.all(calls);
    });

  test('do not blame a healthy server', async () => {
    expect(new Set(await outcomesIf(true))).toEqual(new Set(['AcquireTimeoutError']));
  });

  test('learn of an outage', async () => {
    expect((await outcomesIf(false)).slice(1)).toContain('ConnectionError');
  });
});

test.each(['job', 'task'])(
  'sets of a pool and a %s that give way do not keep swapping their orders',
  (lock) =>
    inMemory(async (open) => {
      const waits: number[] = [];
      const repeat = async (count: number, call: () => Promise<unknown>) => {
        for (let i = 0; i < count; i++) await call();
      };
      const work = () => sleep(3);
      const callers = [open({ waitMs: 600_000 }), open({ waitMs: 600_000 })].flatMap((holdfast) => {
        const pool = holdfast.semaphore('pool', { limit: 2 });
        const set = async () => {
          const startedAt = performance.now();
          await holdfast.all([pool, lock]).use(work);
          waits.push(performance.now() - startedAt);
        };
        const nested = () => pool.use(() => holdfast.lock(lock).use(work));
        return [repeat(8, set), repeat(8, set), repeat(8, set), repeat(16, nested)];
      });
      await Promise.all(callers);
      // A deadlock takes 20 ms to find. A set that is pushed back into its first order meets dozens of them.
      expect(Math.max(...waits)).toBeLessThan(400);
    }),
);

test('a nested set changes its order for one that has changed its own, since it keeps the outer lease', () =>
  inMemory(async (open) => {
    const [nested, outer, inner] = [open(), open(), open()];
    const poolOf = (holdfast: Holdfast) => holdfast.semaphore('pool', { limit: 1 });
    const calls = [
      poolOf(nested).use(() => sleep(400).then(() => nested.lock('job').use(() => sleep(300)))),
      sleep(150).then(() => outer.all(['job', poolOf(outer)]).use(() => sleep(20))),
      sleep(600).then(() =>
        inner
          .lock('job')
          .use(() => sleep(50).then(() => inner.all(['log', poolOf(inner)]).use(() => sleep(20)))),
      ),
    ];
    const startedAt = performance.now();
    expect(await Promise.all(calls.map(outcomeOf))).toEqual(Array(3).fill('acquired'));
    expect(performance.now() - startedAt).toBeLessThan(2_000);
  }));
