/** Many waits under one lease: little traffic, and deadlocks are still found. */
import { afterEach, expect, test, vi } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { DeadlockError, Holdfast } from '../../../src/index.ts';
import { MemoryWaits } from '../../../src/store/memory/memory-waits.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { open } from '../support/instance.ts';
import { allKeys, freshName } from '../support/server.ts';

const LONG_TIMEOUTS = { ttlMs: 600_000, waitMs: 600_000 };
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

const server = sharedServer();
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** The clock stands still, so the counts do not depend on the machine. */
function measured() {
  vi.useFakeTimers();
  return {
    holdfast: Holdfast.inMemory(LONG_TIMEOUTS),
    writes: vi.spyOn(MemoryWaits.prototype, 'note').mock,
    checks: vi.spyOn(MemoryWaits.prototype, 'holders').mock,
  };
}

test('5,000 equal waits cost one note and one check', { tags: ['extended'] }, async () => {
  const { holdfast, writes, checks } = measured();
  const api = holdfast.semaphore('api', { limit: 10 });
  await holdfast.lock('job').use(() => Promise.all(times(5_000, () => api.use(() => {}))));
  expect(writes.calls.map(([, text]) => text && JSON.parse(text).length)).toEqual([1, undefined]);
  expect(checks.calls).toHaveLength(1);
  await holdfast.close();
});

test('items with a lock of their own cost one short note each, and share the checks', async () => {
  const { holdfast, writes, checks } = measured();
  const api = holdfast.semaphore('api', { limit: 10 });
  const item = (i: number) => holdfast.lock(`item:${i}`).use(() => api.use(() => {}));
  await holdfast.lock('job').use(() => Promise.all(times(300, item)));
  expect(writes.calls.flatMap(([, text = '[]']) => JSON.parse(text)).length).toBeLessThanOrEqual(301);
  expect(checks.calls).toHaveLength(1);
  await holdfast.close();
});

test('distinct waits do not each rewrite the note', async () => {
  const { holdfast, writes } = measured();
  const locks = times(300, (i) => holdfast.lock(`item:${i}`));
  const taken = await holdfast.all(locks).acquire();
  const job = holdfast.lock('job').use(() => Promise.all(locks.map((lock) => lock.use(() => {}))));
  await vi.advanceTimersByTimeAsync(200);
  await taken.release();
  await job;
  expect(writes.calls.length).toBeLessThanOrEqual(10);
  await holdfast.close();
});

test('a long wait is checked once a second, and can still be the victim', async () => {
  const { holdfast, checks } = measured();
  const older = await holdfast.lock('a').acquire();
  await vi.advanceTimersByTimeAsync(1);
  const victim = holdfast
    .lock('b')
    .use(() => holdfast.lock('a').acquire())
    .catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(20_000);
  const before = checks.calls.length;
  await vi.advanceTimersByTimeAsync(10_000);
  expect(checks.calls.length - before).toBe(10);
  const survivor = holdfast.lock('b').acquire({ within: older });
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await victim).toBeInstanceOf(DeadlockError);
  await survivor;
  await holdfast.close();
});

test.each([
  { waits: 200, targets: 1 },
  { waits: 8, targets: 8 },
])('finds a deadlock through $waits waits for $targets locks', async ({ waits, targets }) => {
  await using one = await open(server, LONG_TIMEOUTS);
  await using other = await open(server, LONG_TIMEOUTS);
  const [outer, inner] = [freshName(), freshName()];
  const held = await other.holdfast.all(times(targets, (i) => `${inner}:${i}`)).acquire();
  const item = (i: number) =>
    one.holdfast
      .lock(`${inner}:${i % targets}`)
      .acquire()
      .catch((error: unknown) => error);
  const job = one.holdfast.lock(outer).use(() => Promise.all(times(waits, item)));
  await eventually(async () => (await other.holdfast.inspect(outer)).waits.length === targets);
  await other.holdfast.lock(outer).acquire({ within: held });
  expect((await job).filter((error) => error instanceof DeadlockError)).toHaveLength(waits);
  await Promise.all([one.holdfast.close(), other.holdfast.close()]);
  expect((await allKeys(server)).filter((key) => key.includes(':waits:'))).toEqual([]);
});

test('of items that deadlock among themselves, only one is the victim', async () => {
  await using holdfast = measured().holdfast;
  const pool = holdfast.semaphore('pool', { limit: 5 });
  const ends = holdfast
    .lock('job')
    .use(() => Promise.allSettled(times(5, () => pool.use(() => pool.use(() => {})))));
  await vi.advanceTimersByTimeAsync(6_000);
  expect((await ends).filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: expect.any(DeadlockError) },
  ]);
});

/** Each step holds its own lock, and waits for that of the step before it. The first one runs `first`. */
function chain(holdfast: Holdfast, length: number, first: () => Promise<unknown>) {
  const allHeld = Promise.withResolvers<void>();
  let held = 0;
  const step = (i: number) =>
    holdfast.lock(`step:${i}`).use(async () => {
      if (++held === length) allHeld.resolve();
      await allHeld.promise;
      await (i === 0 ? first() : holdfast.lock(`step:${i - 1}`).use(() => {}));
    });
  return Promise.allSettled(times(length, step));
}

test('a step of a long chain of waiting holders costs no more reads than one of a short chain', async () => {
  const { holdfast, checks } = measured();
  const readsForEachStep = async (length: number) => {
    const before = checks.calls.length;
    const ended = chain(holdfast, length, () => new Promise((resolve) => setTimeout(resolve, 1_000)));
    await vi.advanceTimersByTimeAsync(2_000);
    expect((await ended).every(({ status }) => status === 'fulfilled')).toBe(true);
    return (checks.calls.length - before) / (length - 1);
  };
  expect(await readsForEachStep(40)).toBeLessThanOrEqual(await readsForEachStep(4));
  await holdfast.close();
});

test('a long chain that becomes a cycle has one victim', async () => {
  const { holdfast } = measured();
  const ended = chain(holdfast, 40, async () => {
    await new Promise((resolve) => setTimeout(resolve, 500));
    await holdfast.lock('step:39').use(() => {});
  });
  await vi.advanceTimersByTimeAsync(1_000);
  const errors = (await ended).flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  expect(errors).toEqual([expect.any(DeadlockError)]);
  await holdfast.close();
});
