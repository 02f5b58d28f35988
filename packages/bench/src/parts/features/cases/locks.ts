/** Locks, read-write locks and `all()`. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Lock } from 'holdfast';
import type { Redis } from 'ioredis';
import type { Mutex } from 'redis-semaphore';
import { TTL_MS } from '../../../libraries/contender.ts';
import { withSignal } from '../../../libraries/holdfast.ts';
import { type Case, ONE_NAME, roundsOf, type Side } from '../case.ts';
import {
  freeLock,
  freeMutex,
  holdfastOn,
  ioredis,
  LIMIT,
  LONG_MS,
  newName,
  noWork,
  REDIS_SEMAPHORE,
  sameName,
  times,
  under,
  withHoldfast,
  withRedisSemaphore,
} from '../sides.ts';

const TAKEN = 'taken';

/** A call that finds the lock taken, and gives up at once. Each function resolves with whether it got the lock. */
function refused(
  name: string,
  ours: (lock: Lock) => Promise<boolean>,
  theirs: (mutex: Mutex) => Promise<boolean>,
): Case {
  const check = (acquired: boolean): void => {
    if (acquired) throw new Error('the lock was free');
  };
  return {
    name,
    peer: REDIS_SEMAPHORE,
    size: { calls: 60, warmUpRounds: 20, rounds: 12 },
    async seed(setup) {
      const redis = await ioredis(setup);
      await (await holdfastOn(redis)).lock(TAKEN).acquire({ ttlMs: LONG_MS, renew: false });
      await redis.set(`mutex:${TAKEN}`, 'another holder', 'PX', LONG_MS);
    },
    ours: withHoldfast((holdfast) => async () => {
      check(await ours(holdfast.lock(TAKEN, { waitMs: 0 })));
      // redis-semaphore sleeps after its last attempt, and a process that wakes from a timer is slower.
      await sleep(0);
    }),
    theirs: withRedisSemaphore(
      ({ Mutex }, redis) =>
        async () =>
          check(await theirs(new Mutex(redis, TAKEN, { acquireAttemptsLimit: 1, retryInterval: 0 }))),
    ),
  };
}

const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  );

const allOf = (count: number): Case => ({
  name: `all() of ${count}`,
  peer: 'redlock 5',
  ours: withHoldfast((holdfast) => () => holdfast.all(times(count, newName)).use(noWork)),
  async theirs(setup) {
    const { default: Redlock } = await import('redlock');
    const redlock = new Redlock([await ioredis(setup)]);
    return async () => (await redlock.acquire(times(count, newName), TTL_MS)).release();
  },
});

const ALL_OF_200: Case = { ...allOf(200), size: { calls: 10, warmUpRounds: 10, rounds: 12 } };

/** redlock has one lease for the whole set. Like `all()`, these have one for each lock. */
const separateMutexes = withRedisSemaphore(({ Mutex }, redis) => async () => {
  const all = times(200, () => new Mutex(redis, newName()));
  await Promise.all(all.map((one) => one.acquire()));
  await Promise.all(all.map((one) => one.release()));
});

/**
 * 80 holders in chains of this length. Each waits for the lock of the one before it, and so is checked for a
 * deadlock, while the first works for 200 ms.
 */
const chainsOf = (length: number): Side =>
  withHoldfast((holdfast) => async () => {
    const base = newName();
    const allHeld = Promise.withResolvers<void>();
    let held = 0;
    const step = (i: number) =>
      holdfast.lock(`${base}:${i}`).use(async () => {
        if (++held === 80) allHeld.resolve();
        await allHeld.promise;
        await (i % length === 0 ? sleep(200) : holdfast.lock(`${base}:${i - 1}`).use(noWork));
      });
    await Promise.all(times(80, step));
  });

export const LOCKS: readonly Case[] = [
  { name: 'lock', peer: REDIS_SEMAPHORE, ours: freeLock(), theirs: freeMutex() },
  { name: 'lock, 50 callers', peer: REDIS_SEMAPHORE, callers: 50, ours: freeLock(), theirs: freeMutex() },
  {
    name: 'lock, signal read',
    peer: REDIS_SEMAPHORE,
    ours: withHoldfast((holdfast) => () => holdfast.lock(newName()).use(withSignal(noWork))),
    theirs: freeMutex(),
  },
  {
    name: 'lock, maxHoldMs',
    peer: REDIS_SEMAPHORE,
    ours: withHoldfast((holdfast) => () => holdfast.lock(newName(), { maxHoldMs: 20_000 }).use(noWork)),
    theirs: freeMutex(),
  },
  {
    name: 'lock, one name, 20 callers',
    peer: REDIS_SEMAPHORE,
    callers: 20,
    size: ONE_NAME,
    ours: withHoldfast((holdfast) => () => holdfast.lock(sameName()).use(() => nextTurn())),
    theirs: withRedisSemaphore(
      ({ Mutex }, redis) =>
        () =>
          under(new Mutex(redis, sameName()), nextTurn),
    ),
  },
  refused(
    'lock, taken: tryUse()',
    async (lock) => (await lock.tryUse(noWork)).acquired,
    (mutex) => mutex.tryAcquire(),
  ),
  refused(
    'lock, taken: use() rejects',
    (lock) => succeeds(lock.use(noWork)),
    (mutex) => succeeds(mutex.acquire()),
  ),
  {
    name: 'lock, in memory',
    peer: 'a Mutex on ioredis-mock',
    topology: 'none',
    size: roundsOf(50),
    async ours() {
      const holdfast = (await import('holdfast')).Holdfast.inMemory();
      return () => holdfast.lock(newName()).use(noWork);
    },
    theirs: freeMutex(async () => {
      // Its types describe an ES module, but it is CommonJS.
      const RedisMock = (await import('ioredis-mock')).default as unknown as typeof Redis;
      return new RedisMock();
    }),
  },
  {
    name: 'read-write, read',
    peer: 'a Semaphore',
    ours: withHoldfast((holdfast) => () => holdfast.readWrite(sameName()).read.use(noWork)),
    theirs: withRedisSemaphore(
      ({ Semaphore }, redis) =>
        () =>
          under(new Semaphore(redis, sameName(), LIMIT), noWork),
    ),
  },
  {
    name: 'read-write, write',
    peer: 'a Mutex',
    ours: withHoldfast((holdfast) => () => holdfast.readWrite(newName()).write.use(noWork)),
    theirs: freeMutex(),
  },
  allOf(2),
  ALL_OF_200,
  { ...ALL_OF_200, name: 'all() of 200, beside 200 locks', peer: '200 Mutexes', theirs: separateMutexes },
  {
    name: 'nested waits, a chain of 80',
    peer: 'Holdfast with 10 chains of 8',
    size: { calls: 1, warmUpRounds: 3, rounds: 5 },
    ours: chainsOf(80),
    theirs: chainsOf(8),
  },
];
