/** Which parts an `all()` with a semaphore holds, during its waits and after them. */
import { expect, test } from 'vitest';
import type { Holdfast, Lease } from '../../src/index.ts';
import { sleep } from '../model/time.ts';
import { inMemory } from './in-memory.ts';

const pool = (holdfast: Holdfast) => holdfast.semaphore('pool', { limit: 2 });
const setOf = (holdfast: Holdfast) => holdfast.all(['job', pool(holdfast)]);
const wholePool = (holdfast: Holdfast) => pool(holdfast).acquire({ permits: 2, waitMs: 0 });

async function heldParts(holdfast: Holdfast): Promise<string[]> {
  const job = await holdfast.lock('job').tryUse(() => {});
  const permits = await pool(holdfast).tryUse(() => {}, { permits: 2 });
  return [...(job.acquired ? [] : ['job']), ...(permits.acquired ? [] : ['pool'])];
}

/** Starts a call, and makes it wait `waits` times, for the pool and the lock in turn. */
async function setBack(holdfast: Holdfast, rival: Holdfast, waits: number) {
  let obstacle: Lease = await wholePool(rival);
  const call = setOf(holdfast).acquire({ waitMs: 60_000 });
  await sleep(50);
  for (let wait = 2; wait <= waits; wait++) {
    // Rejects unless the call has given this part back.
    const next = await (wait % 2 === 0 ? rival.lock('job').acquire({ waitMs: 0 }) : wholePool(rival));
    await obstacle.release();
    obstacle = next;
    await sleep(50);
  }
  return { call, obstacle };
}

test.each([1, 2, 3])('a set that has waited %d times holds every part until it is released', (waits) =>
  inMemory(async (open) => {
    const rival = open();
    const { call, obstacle } = await setBack(open(), rival, waits);
    await obstacle.release();
    const leases = await call;
    await sleep(5_000);
    expect(leases.leases.map(({ isHeld }) => isHeld)).toEqual([true, true]);
    expect(await heldParts(rival)).toEqual(['job', 'pool']);
    await leases.release();
    expect(await heldParts(rival)).toEqual([]);
  }),
);

test('in its third wait, a set keeps the narrower part for a limited time, and takes it again', () =>
  inMemory(async (open) => {
    const rival = open();
    const { call, obstacle } = await setBack(open(), rival, 3);
    await sleep(900);
    expect(await rival.lock('job').tryAcquire()).toBeUndefined();
    await sleep(500);
    const job = await rival.lock('job').acquire({ waitMs: 0 });
    await obstacle.release();
    expect(await Promise.race([call, sleep(500)])).toBeUndefined();
    // Even now, it does not keep a wider part.
    await (await wholePool(rival)).release();
    await job.release();
    await call;
    await sleep(5_000);
    expect(await heldParts(rival)).toEqual(['job', 'pool']);
  }));

test('a call that has ended lets the next one of its process go', () =>
  inMemory(async (open) => {
    const holdfast = open();
    const obstacle = await wholePool(open());
    const failed = setOf(holdfast).acquire({ waitMs: 100 });
    const later = [1, 2].map((number) => setOf(holdfast).use(() => number));
    await expect(failed).rejects.toMatchObject({ name: 'AcquireTimeoutError' });
    await obstacle.release();
    expect(await Promise.all(later)).toEqual([1, 2]);
  }));
