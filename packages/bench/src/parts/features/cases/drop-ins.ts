/** The drop-in replacements. Both sides run the same code, and differ only in their import. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { TTL_MS } from '../../../libraries/contender.ts';
import { type Call, type Case, ONE_NAME, type Side } from '../case.ts';
import { type Hold, ioredis, LIMIT, newName, noWork, sameName, under } from '../sides.ts';

interface Imports<Library> {
  dropIn(): Promise<Library>;
  original(): Promise<Library>;
}

const REDIS_SEMAPHORE: Imports<{
  Mutex: new (redis: Redis, name: string) => Hold;
  Semaphore: new (redis: Redis, name: string, limit: number) => Hold;
}> = { dropIn: () => import('holdfast/redis-semaphore'), original: () => import('redis-semaphore') };

interface Redlock5 {
  acquire(names: string[], ttlMs: number): Promise<{ release(): Promise<unknown> }>;
  using(names: string[], ttlMs: number, work: () => Promise<void>): Promise<void>;
}

interface Redlock4 {
  lock(name: string, ttlMs: number): PromiseLike<{ unlock(): PromiseLike<unknown> }>;
}

const REDLOCK_5: Imports<{ default: new (clients: Redis[]) => Redlock5 }> = {
  dropIn: () => import('holdfast/redlock'),
  original: () => import('redlock'),
};

const REDLOCK_4: Imports<{ default: new (clients: Redis[]) => Redlock4 }> = {
  dropIn: () => import('holdfast/redlock4'),
  original: () => import('redlock4'),
};

function dropIn<Library>(
  name: string,
  imports: Imports<Library>,
  make: (library: Library, redis: Redis) => Call,
): Case {
  const side =
    (load: () => Promise<Library>): Side =>
    async (setup) =>
      make(await load(), await ioredis(setup));
  return {
    name: `drop-in ${name}`,
    peer: 'the original',
    ours: side(imports.dropIn),
    theirs: side(imports.original),
  };
}

export const DROP_INS: readonly Case[] = [
  dropIn(
    'Mutex',
    REDIS_SEMAPHORE,
    ({ Mutex }, redis) =>
      () =>
        under(new Mutex(redis, newName()), noWork),
  ),
  {
    ...dropIn(
      'Mutex, one name, 20 callers',
      REDIS_SEMAPHORE,
      ({ Mutex }, redis) =>
        () =>
          under(new Mutex(redis, sameName()), nextTurn),
    ),
    callers: 20,
    size: ONE_NAME,
  },
  dropIn(
    'Semaphore',
    REDIS_SEMAPHORE,
    ({ Semaphore }, redis) =>
      () =>
        under(new Semaphore(redis, sameName(), LIMIT), noWork),
  ),
  dropIn('redlock 5, acquire()', REDLOCK_5, ({ default: Redlock }, redis) => {
    const redlock = new Redlock([redis]);
    return async () => (await redlock.acquire([newName()], TTL_MS)).release();
  }),
  dropIn('redlock 5, using()', REDLOCK_5, ({ default: Redlock }, redis) => {
    const redlock = new Redlock([redis]);
    return () => redlock.using([newName()], TTL_MS, noWork);
  }),
  dropIn('redlock 4', REDLOCK_4, ({ default: Redlock }, redis) => {
    const redlock = new Redlock([redis]);
    return async () => (await redlock.lock(newName(), TTL_MS)).unlock();
  }),
];
