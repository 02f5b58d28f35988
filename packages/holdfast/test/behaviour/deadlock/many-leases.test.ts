/** A caller that holds many leases: its short waits write no notes, and its deadlocks are still found. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { DeadlockError, Holdfast } from '../../../src/index.ts';
import { MemoryWaits } from '../../../src/store/memory/memory-waits.ts';

const idle = () => {};
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const rows = (length: number) => holdfast.all(Array.from({ length }, (_, i) => `row:${i}`));

let holdfast: Holdfast;
beforeEach(() => {
  vi.useFakeTimers();
  holdfast = Holdfast.inMemory();
});
afterEach(async () => {
  await holdfast.close();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

describe.each<[string, (options?: { waitMs: number }) => Promise<unknown>]>([
  ['a lock', (options) => holdfast.lock('total').use(idle, options)],
  ['the second part of a set', (options) => holdfast.all(['index', 'total']).use(idle, options)],
  ['singleFlight', (options) => holdfast.singleFlight('total', idle, options)],
])('a wait for %s', (_, wait) => {
  test.each([
    { leases: 16, waitedMs: 10, isWatched: true },
    { leases: 17, waitedMs: 70, isWatched: false },
    { leases: 17, waitedMs: 80, isWatched: true },
  ])(
    'of $waitedMs ms under $leases leases is watched: $isWatched',
    async ({ leases, waitedMs, isWatched }) => {
      const notes = vi.spyOn(MemoryWaits.prototype, 'note').mock;
      const total = await holdfast.lock('total').acquire();
      const batch = rows(leases).use(() => wait());
      await vi.advanceTimersByTimeAsync(waitedMs);
      await total.release();
      await batch;
      await vi.advanceTimersByTimeAsync(1_000);
      expect(notes.calls.length > 0).toBe(isWatched);
    },
  );

  test('finds its deadlock within a short waitMs', async () => {
    const other = holdfast.lock('total').use(() => sleep(20).then(() => holdfast.lock('row:3').use(idle)));
    await vi.advanceTimersByTimeAsync(10);
    const batch = rows(40)
      .use(() => sleep(20).then(() => wait({ waitMs: 50 })))
      .catch((error) => error);
    await vi.advanceTimersByTimeAsync(100);
    expect(await batch).toBeInstanceOf(DeadlockError);
    await other;
  });

  // The batch needs only one of two locks. `spare` is in a cycle, but `total` will be released.
  const spare = (waitMs = 5_000) => holdfast.lock('spare').use(idle, { waitMs });
  test.each<[string, () => Promise<unknown>]>([
    [
      'began earlier',
      () => rows(20).use(() => Promise.any([sleep(20).then(() => spare()), sleep(200).then(() => wait())])),
    ],
    [
      'has a shorter waitMs',
      () => rows(20).use(() => sleep(200).then(() => Promise.any([spare(150), wait()]))),
    ],
    [
      'is under fewer leases',
      () =>
        holdfast
          .lock('row:19')
          .use(() =>
            Promise.any([sleep(210).then(() => spare()), sleep(200).then(() => rows(19).use(() => wait()))]),
          ),
    ],
  ])('is no deadlock beside a blocked wait that %s', async (_, runBatch) => {
    const total = await holdfast.lock('total').acquire();
    const batch = runBatch();
    await vi.advanceTimersByTimeAsync(10);
    const other = holdfast.lock('spare').use(() => sleep(210).then(() => holdfast.lock('row:19').use(idle)));
    const outcomes = Promise.allSettled([batch, other]);
    await vi.advanceTimersByTimeAsync(300);
    await total.release();
    await vi.advanceTimersByTimeAsync(1_000);
    expect((await outcomes).filter(({ status }) => status === 'rejected')).toEqual([]);
  });
});

test.each([1, 15, 55, 135, 280])(
  'a victim that has waited for %i ms is told at most 150 ms later',
  async (ms) => {
    async function victimWaitMs(leases: number): Promise<number> {
      const batch = rows(leases).use(() => sleep(10 + ms).then(() => holdfast.lock('total').use(idle)));
      await vi.advanceTimersByTimeAsync(10);
      const calledAt = Date.now();
      const victim = holdfast.lock('total').use(() => holdfast.lock('row:1').use(idle));
      const told = expect(victim)
        .rejects.toThrow(DeadlockError)
        .then(() => Date.now() - calledAt);
      await vi.advanceTimersByTimeAsync(1_000);
      await batch;
      return await told;
    }
    expect((await victimWaitMs(40)) - (await victimWaitMs(2))).toBeLessThanOrEqual(150);
  },
);

// Its checks are then a second apart, so it is a matter of chance how soon the next one comes.
test('a victim that has waited for long is told at most 150 ms later, at every percentile', async () => {
  async function delaysMs(leases: number): Promise<number[]> {
    const delays: number[] = [];
    for (let ms = 12_000; ms < 13_000; ms += 50) {
      const beginsAt = Date.now() + ms;
      const batch = rows(leases).use(() => sleep(ms).then(() => holdfast.lock('total').use(idle)));
      await vi.advanceTimersByTimeAsync(10);
      const victim = holdfast.lock('total').use(() => holdfast.lock('row:1').use(idle, { waitMs: 60_000 }));
      const told = expect(victim)
        .rejects.toThrow(DeadlockError)
        .then(() => delays.push(Date.now() - beginsAt));
      await vi.advanceTimersByTimeAsync(15_000);
      await Promise.all([batch, told]);
    }
    return delays.sort((a, b) => a - b);
  }
  const [late, eager] = [await delaysMs(17), await delaysMs(2)];
  expect(Math.max(...late.map((ms, i) => ms - (eager[i] as number)))).toBeLessThanOrEqual(150);
});

test('a deadlock is found while further waits keep joining it', async () => {
  const batch = rows(20).use(() =>
    Promise.all(
      Array.from({ length: 30 }, (_, i) => sleep(20 + 30 * i).then(() => holdfast.lock('total').use(idle))),
    ),
  );
  await vi.advanceTimersByTimeAsync(10);
  const onError = vi.fn();
  holdfast
    .lock('total')
    .use(() => holdfast.lock('row:1').use(idle))
    .catch(onError);
  await vi.advanceTimersByTimeAsync(200);
  expect(onError).toHaveBeenCalledWith(expect.any(DeadlockError));
  await vi.advanceTimersByTimeAsync(1_000);
  await batch;
});
