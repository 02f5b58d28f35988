/** Users' tests with the default fake timers of Vitest and Jest. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Holdfast, MemoryServer } from '../../../src/index.ts';

/** Jest fakes these too, but only for the code under test: Node itself keeps the real ones. */
function alsoStopTicks(): void {
  vi.stubGlobal('process', Object.create(process, { nextTick: { value: () => {}, writable: true } }));
  vi.stubGlobal('queueMicrotask', () => {});
}

function real(): void {
  vi.unstubAllGlobals();
  vi.useRealTimers();
}
afterEach(real);

describe.each([
  { like: 'vitest', fake: () => vi.useFakeTimers() },
  {
    like: 'jest',
    fake: () => {
      vi.useFakeTimers();
      alsoStopTicks();
    },
  },
])('with $like-style fake timers', ({ fake }) => {
  test('in memory nothing hangs although the clock is frozen', async () => {
    const server = new MemoryServer();
    const [before, other] = [Holdfast.inMemory({ server }), Holdfast.inMemory({ server })];
    await before.lock('warm').use(() => {});
    // Only while Holdfast works: vitest needs the real ones as soon as a test has ended.
    using _ = { [Symbol.dispose]: real };
    fake();
    for (const here of [before, Holdfast.inMemory({ server })]) {
      const order: number[] = [];
      const work = [here, other, here, here].map((one, i) => one.lock('till').use(() => order.push(i)));
      await Promise.all(work);
      await Promise.all([1, 2, 3].map((i) => here.semaphore('few', { limit: 1 }).use(() => order.push(i))));
      expect(order.length).toBe(7);
    }
    const held = await other.lock('till').acquire();
    const waiting = before.lock('till').acquire({ waitMs: 60_000 });
    await held.release();
    expect(await (await waiting).release()).toBe('released');
    await Promise.all([before.close(), other.close()]);
  });
});

test('an in-memory lease expires by the fake clock', async () => {
  vi.useFakeTimers();
  const holdfast = Holdfast.inMemory();
  const renewed = await holdfast.lock('a', { ttlMs: 1_000 }).acquire();
  const fixed = await holdfast.lock('b', { ttlMs: 1_000, renew: false }).acquire();
  const waiting = holdfast.lock('b').acquire();
  await vi.advanceTimersByTimeAsync(1_500);
  expect([renewed.isHeld, fixed.isHeld]).toEqual([true, false]);
  expect((await waiting).fencingToken).toBeGreaterThan(fixed.fencingToken);
});
