/** `tryUse` and `tryAcquire` with a `waitMs` of their own. */
import { describe, expect, test } from 'vitest';
import { type AcquireOptions, AcquireTimeoutError, ClosedError, type Holdfast } from '../../src/index.ts';
import { recorded } from '../behaviour/support/events.ts';
import { inVirtualTime, sleep } from './distant.ts';
import { inMemory } from './in-memory.ts';
import { inRegions, times } from './regions.ts';
import { USABLES } from './usables.ts';

const nothing = () => {};

describe.each(USABLES)('%s', (_, of) => {
  const CALLS = {
    async tryUse(holdfast: Holdfast, options?: AcquireOptions, workMs = 0): Promise<boolean> {
      return Object(await of(holdfast).tryUse(() => sleep(workMs), options)).acquired;
    },
    async tryAcquire(holdfast: Holdfast, options?: AcquireOptions, workMs = 0): Promise<boolean> {
      await using lease = (await of(holdfast).tryAcquire(options)) as AsyncDisposable | undefined;
      if (lease) await sleep(workMs);
      return lease !== undefined;
    },
  };

  describe.each(Object.entries(CALLS))('%s', (_, attempt) => {
    test('serves the callers whose turn comes in time, and skips the others after their wait', () =>
      inMemory(async (open) => {
        const holdfast = open();
        const waited = recorded(holdfast, 'waited');
        const calls = [1, 2, 3, 4, 5].map(async (i) => {
          await sleep(i);
          const startedAt = performance.now();
          const acquired = await attempt(holdfast, { waitMs: 2_500 }, 1_000);
          return acquired || Math.round((performance.now() - startedAt) / 100) * 100;
        });
        expect(await Promise.all(calls)).toEqual([true, true, true, 2_500, 2_500]);
        expect(waited.map(({ outcome }) => outcome)).toEqual(['acquired', 'acquired', 'skipped', 'skipped']);
        expect(await attempt(open())).toBe(true);
      }));

    test.each([undefined, { waitMs: 0 }, { waitMs: undefined }])('does not wait with %j', (options) =>
      inMemory(async (open) => {
        const holder = of(open()).use(() => sleep(100));
        await sleep(10);
        expect(await attempt(open({ waitMs: Infinity }), options)).toBe(false);
        await holder;
      }),
    );

    test('skips at once if the queue is full', () =>
      inMemory(async (open) => {
        const holdfast = open({ maxWaiters: 1 });
        const holder = of(open()).use(() => sleep(100));
        await sleep(10);
        const first = attempt(holdfast, { waitMs: Infinity });
        await sleep(10);
        expect([await attempt(holdfast, { waitMs: Infinity }), await first]).toEqual([false, true]);
        await holder;
      }));

    test('rejects for its signal, an outage and close()', () =>
      inMemory(async (open) => {
        await of(open()).acquire();
        const [link, closed, controller] = [{ isCut: true }, open(), new AbortController()];
        const calls = Promise.allSettled([
          attempt(open(), { waitMs: 5_000, signal: controller.signal }),
          attempt(open({}, link), { waitMs: 5_000 }),
          attempt(closed, { waitMs: 5_000 }),
        ]);
        await sleep(100);
        // The timeout of another call is no reason to skip.
        const reason = new AcquireTimeoutError({ kind: 'lock', name: 'other' }, 1);
        controller.abort(reason);
        await closed.close();
        const errors = (await calls).map((call) => Object(call).reason);
        expect(errors).toEqual([reason, new Error('Connection is closed.'), expect.any(ClosedError)]);
      }));

    test('skips instead of waiting for its own lease', () =>
      inMemory(async (open) => {
        const holdfast = open();
        expect(await of(holdfast).use(() => attempt(holdfast, { waitMs: Infinity }))).toBe(false);
      }));

    test.each([0, 10])('backs off from a deadlock with a call that would fail, and began at %i ms', (ms) =>
      inMemory(async (open) => {
        const [patient, trying] = [open(), open()];
        const waited = recorded(trying, 'waited');
        const inner = () => patient.lock('outer').use(() => 'done');
        const outcomes = await Promise.all([
          sleep(ms).then(() => of(patient).use(() => sleep(50).then(inner))),
          sleep(5).then(() =>
            trying.lock('outer').use(() => sleep(50).then(() => attempt(trying, { waitMs: Infinity }))),
          ),
        ]);
        expect(outcomes).toEqual(['done', false]);
        expect(waited.map(({ outcome }) => outcome)).toEqual(['skipped']);
      }),
    );
  });

  test("passes on an error of tryUse's function, even a timeout for another lock", () =>
    inMemory(async (open) => {
      const holdfast = open();
      await open().lock('inner').acquire();
      const call = of(holdfast).tryUse(() => holdfast.lock('inner').use(nothing, { waitMs: 10 }), {
        waitMs: 10,
      });
      await expect(call).rejects.toThrow(AcquireTimeoutError);
    }));

  test.each([-1, '5', Number.NaN])('refuses a waitMs of %j', (waitMs) =>
    inMemory(async (open) => {
      await expect(of(open()).tryUse(nothing, { waitMs: waitMs as number })).rejects.toThrow('waitMs');
    }),
  );
});

test('the waitMs of a lock or a set does not make a try wait', () =>
  inMemory(async (open) => {
    const [holdfast, options] = [open(), { waitMs: Infinity }];
    const holder = open()
      .all(['a', 'b'])
      .use(() => sleep(100));
    await sleep(10);
    for (const usable of [holdfast.lock('a', options), holdfast.all(['a', 'b'], options)])
      expect(await usable.tryAcquire()).toBeUndefined();
    await holder;
  }));

describe('a wait that is too short for its round trips', () => {
  const SLOW = { roundTripMs: 200, sharded: true };

  test('is no skip if every part of all() has been free', () =>
    inVirtualTime(async (open) => {
      const { holdfast } = open(SLOW);
      const set = holdfast.all(['a', holdfast.semaphore('b', { limit: 1 })]);
      await set.use(nothing);
      await expect(set.tryAcquire({ waitMs: 250 })).rejects.toThrow('before all() had every part');
    }));

  test('is a skip if others have used up its time', () =>
    inVirtualTime(async (open) => {
      const { holdfast } = open(SLOW);
      const set = holdfast.all(['a', holdfast.semaphore('b', { limit: 1 })]);
      await set.use(nothing);
      const lease = await open().holdfast.lock('a').acquire();
      const call = set.tryAcquire({ waitMs: 2_000 });
      await sleep(1_850);
      await lease.release();
      expect(await call).toBeUndefined();
    }));

  test('is no skip if the lock is free, although this process has just waited for it', () =>
    inVirtualTime(async (open) => {
      const lock = open(SLOW).holdfast.lock('a');
      await Promise.all([lock.use(() => sleep(500)), lock.use(nothing)]);
      await expect(lock.tryAcquire({ waitMs: 30 })).rejects.toMatchObject({ name: 'ConnectionError' });
    }));

  test('is no skip if the lock is held under the identifier of the caller', () =>
    inVirtualTime(async (open) => {
      const lock = open(SLOW).holdfast.lock('a');
      await lock.acquire({ identifier: 'ann' });
      await expect(lock.tryAcquire({ identifier: 'ann', waitMs: 300 })).rejects.toThrow(
        'takeover by identifier',
      );
    }));
});

test('a skip is not among the timeouts of advice()', () =>
  inMemory(async (open) => {
    const holdfast = open();
    await holdfast.lock('job').use(nothing);
    await open().lock('job').acquire();
    await holdfast.lock('job').tryUse(nothing, { waitMs: 10 });
    await holdfast.lock('job').use(nothing, { waitMs: 10 }).catch(nothing);
    expect(holdfast.advice()).toMatchObject([{ waits: 2, timeouts: 1 }]);
  }));

test.each([
  ['lock', (holdfast: Holdfast, name: string) => holdfast.lock(name)],
  ['semaphore', (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 1 })],
])('of replicas that tie for a free %s of a distant quorum, one runs despite a short wait', (_, of) =>
  inRegions({}, async ({ open }) => {
    const replicas = await times(3, (home) => open((node) => (node === home ? 1 : 50)));
    for (const waitMs of [120, 170, 250, 400]) {
      const tries = replicas.map((holdfast) =>
        of(holdfast, `job:${waitMs}`).tryUse(() => sleep(5_000), { waitMs }),
      );
      expect((await Promise.all(tries)).filter(({ acquired }) => acquired)).toHaveLength(1);
    }
  }),
);
