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
