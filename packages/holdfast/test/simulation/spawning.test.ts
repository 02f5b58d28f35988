/** Holders of a semaphore that start more work under it, with or without awaiting that work. */
import { expect, test } from 'vitest';
import { DeadlockError, type Holdfast } from '../../src/index.ts';
import { sleep } from './distant.ts';
import { inMemory } from './in-memory.ts';

const pool = (holdfast: Holdfast, name = 'pool') => holdfast.semaphore(name, { limit: 3 });

test.each<[string, (holdfast: Holdfast, work: () => Promise<void>) => Promise<void>]>([
  ['a semaphore', (one, work) => pool(one).use(work)],
  ['a limit of one', (one, work) => one.semaphore('pool', { limit: 1 }).use(work)],
  ['local turns', (one, work) => one.semaphore('pool', { limit: 3, localTurns: true }).use(work)],
  ['nested semaphores', (one, work) => pool(one).use(() => pool(one, 'total').use(work))],
  ['a set', (one, work) => one.all([pool(one), pool(one, 'total')]).use(work)],
])('a tree of tasks that nobody awaits completes under %s', (_, limited) =>
  inMemory(async (open) => {
    const holdfast = open({ waitMs: Infinity });
    const tasks: Promise<unknown>[] = [];
    const spawn = (levels: number) => {
      const work = () => {
        if (levels > 1) for (const _ of [1, 2]) spawn(levels - 1);
        return sleep(3_000);
      };
      tasks.push(limited(holdfast, work).catch(String));
    };
    spawn(5);
    for (const task of tasks) expect(await task).toBeUndefined();
    expect(tasks).toHaveLength(31);
  }),
);

test.each([200, 10_000, Infinity])(
  'holders that do await them have one victim within a waitMs of %d',
  (waitMs) =>
    inMemory(async (open) => {
      const pools = [1, 2, 3].map(() => pool(open({ waitMs })));
      const ends = await Promise.allSettled(pools.map((one) => one.use(() => one.use(() => {}))));
      expect(ends.filter(({ status }) => status === 'rejected')).toMatchObject([
        { reason: expect.any(DeadlockError) },
      ]);
    }),
);

test('two semaphores that are taken in opposite orders have their victim at once', () =>
  inMemory(async (open) => {
    const holdfast = open();
    const of = (name: string) => holdfast.semaphore(name, { limit: 1 });
    const both = (outer: string, inner: string) => of(outer).use(() => of(inner).use(() => {}));
    await expect(Promise.race([both('a', 'b'), both('b', 'a'), sleep(100)])).rejects.toThrow(DeadlockError);
  }));
