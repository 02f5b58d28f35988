// @module-tag nightly
/** In memory, a caller costs about the same CPU time however many others wait or hold. */
import { expect, test } from 'vitest';
import { Holdfast } from '../../src/index.ts';

const idle = () => {};

test.each<[string, (holdfast: Holdfast, i: number) => Promise<unknown>]>([
  ['waiters of a lock', (one) => one.lock('a').use(idle)],
  ['waiters of a semaphore', (one) => one.semaphore('a', { limit: 500, slots: true }).use(idle)],
  ['holders of a semaphore', (one) => one.semaphore('a', { limit: 100_000 }).use(idle)],
  ['readers behind a writer', (one, i) => one.readWrite('a')[i === 0 ? 'write' : 'read'].use(idle)],
])('%s', { timeout: 300_000 }, async (_, call) => {
  async function cpuForBatchesOf(length: number): Promise<number> {
    await using holdfast = Holdfast.inMemory({ waitMs: 600_000, ttlMs: 600_000 });
    const before = process.cpuUsage();
    for (let calls = 0; calls < 20_000; calls += length)
      await Promise.all(Array.from({ length }, (_, i) => call(holdfast, i)));
    return process.cpuUsage(before).user;
  }
  const small = await cpuForBatchesOf(1_000);
  expect((await cpuForBatchesOf(20_000)) / small).toBeLessThan(4);
});
