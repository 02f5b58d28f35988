/** Which parts an `all()` with a semaphore holds, during its waits and after them. */
import { expect, test } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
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

test('a set keeps the narrower part for its whole wait, and then holds every part until it is released', () =>
  inMemory(async (open) => {
    const rival = open();
    const obstacle = await wholePool(rival);
    const call = setOf(open()).acquire({ waitMs: 60_000 });
    await sleep(30_000);
    expect(await rival.lock('job').tryAcquire()).toBeUndefined();
    await obstacle.release();
    const leases = await call;
    await sleep(5_000);
    expect(await heldParts(rival)).toEqual(['job', 'pool']);
    await leases.release();
    expect(await heldParts(rival)).toEqual([]);
  }));

test("a tenant's jobs run in the order of their calls, and another tenant does not wait for them all", () =>
  inMemory(async (open) => {
    const instances = [open(), open(), open()];
    const started: string[] = [];
    const jobs: Promise<void>[] = [];
    const backlog = Array.from({ length: 30 }, (_, i) => `${'abc'[i % 3]}:${i}`);
    for (const job of [...backlog, 'q:0']) {
      const holdfast = instances[(jobs.length >> 2) % 3] as Holdfast;
      const tenant = holdfast.semaphore(`tenant:${job[0]}`, { limit: 1 });
      jobs.push(
        holdfast.all([pool(holdfast), tenant]).use(async () => {
          started.push(job);
          await sleep(500);
        }),
      );
      await sleep(1);
    }
    await Promise.all(jobs);
    expect(started.indexOf('q:0')).toBe(3);
    const ofFirstTenant = (job: string) => job.startsWith('a');
    expect(started.filter(ofFirstTenant)).toEqual(backlog.filter(ofFirstTenant));
  }));

test('sets with any weights and limit options never form a cycle, also beside sets of locks', () =>
  inMemory(async (open) => {
    const holdfast = open();
    const outcomes = new Set<string>();
    holdfast.on('waited', ({ outcome }) => outcomes.add(outcome));
    await holdfast.semaphore('a').setLimit(4);
    await holdfast.semaphore('b').setLimit(3);
    const some = (name: string, permits: number, limit?: number) => ({
      semaphore: holdfast.semaphore(name, { limit }),
      permits,
    });
    const lists = () => [
      [some('a', 4, 4), some('b', 1, 3)],
      [some('a', 1, 4), some('b', 3, 3), 'y'],
      [some('a', 2, 2), some('b', 2, 9)],
      [some('a', 3), some('b', 3), 'x', 'y', 'z'],
      ['y', 'x'],
    ];
    const sets = Array.from({ length: 10 }, lists).flat();
    await Promise.all(sets.map((list) => holdfast.all(list).use(() => sleep(10))));
    // A set that starts over aborts its wait.
    expect([...outcomes]).toEqual(['acquired']);
  }));

test.each(['job', 'task'])(
  'a set with %s gives way to nested calls, although it is the older holder',
  (name) =>
    inMemory(async (open) => {
      const [holdfast, rival] = [open(), open()];
      const obstacle = await wholePool(rival);
      const nested = pool(rival).use(() => rival.lock(name).use(() => 'nested'), { permits: 2 });
      const set = holdfast.all([name, pool(holdfast)]).use(() => 'set');
      await sleep(5_000);
      await obstacle.release();
      expect(await Promise.all([nested, set])).toEqual(['nested', 'set']);
    }),
);

test.each(['job', 'task'])('a set with %s reports a deadlock with a lease around the call', (name) =>
  inMemory(async (open) => {
    const holdfast = open();
    const call = holdfast.all([name, pool(holdfast)]).acquire({ within: await wholePool(holdfast) });
    await expect(call).rejects.toMatchObject({ name: 'DeadlockError' });
    expect(await holdfast.lock(name).tryAcquire()).toBeDefined();
  }),
);

test('two sets are both served if a new limit reverses the order between their calls', () =>
  inMemory(async (open) => {
    const holdfast = open();
    const [a, b] = [holdfast.semaphore('a', { limit: 2 }), holdfast.semaphore('b', { limit: 1 })];
    const obstacle = await b.acquire();
    const early = holdfast.all([a, b]).use(() => 'early');
    await sleep(10);
    await a.setLimit(1);
    const late = holdfast.all([holdfast.semaphore('a', { limit: 1 }), b]).use(() => 'late');
    await sleep(10);
    await obstacle.release();
    expect(await Promise.all([early, late])).toEqual(['early', 'late']);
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
