/** Calls whose cost could grow with the number of leases that are already held. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Holdfast, Semaphore } from 'holdfast';
import type { RedlockSemaphore } from 'redis-semaphore';
import type { Call, Case } from '../case.ts';
import {
  freeMutex,
  LONG_MS,
  newName,
  nodes,
  noWork,
  overQuorum,
  REDIS_SEMAPHORE,
  sameName,
  under,
  withHoldfast,
} from '../sides.ts';

interface HeldPermits {
  readonly name: string;
  readonly limit: number;
  readonly held: number;
  ours(pool: Semaphore): Promise<unknown>;
  theirs(permit: RedlockSemaphore): Promise<unknown>;
}

/** A call of a quorum's semaphore, of which each side has first taken `held` permits, one by one. */
const besidePermits = ({ name, limit, held, ours, theirs }: HeldPermits): Case => ({
  name,
  peer: REDIS_SEMAPHORE,
  topology: 'quorum',
  keepsData: true,
  size: { calls: 60, warmUpRounds: 8, rounds: 10 },
  ours: withHoldfast(async (holdfast) => {
    const pool = holdfast.semaphore(sameName(), { limit, ttlMs: LONG_MS });
    for (let i = 0; i < held; i++) await pool.acquire();
    return () => ours(pool);
  }, nodes),
  theirs: overQuorum(async ({ RedlockSemaphore }, all) => {
    const options = { lockTimeout: LONG_MS, acquireAttemptsLimit: 1, retryInterval: 0 };
    const permit = () => new RedlockSemaphore(all, sameName(), limit, options);
    for (let i = 0; i < held; i++) await permit().acquire();
    return () => theirs(permit());
  }),
});

export const MOSTLY_HELD = besidePermits({
  name: 'quorum, semaphore, 900 of 1,000 held',
  limit: 1_000,
  held: 900,
  ours: (pool) => pool.use(noWork),
  theirs: (permit) => under(permit, noWork),
});

function checkRefused(acquired: boolean): void {
  if (acquired) throw new Error('a permit was free');
}

export const FULL = besidePermits({
  name: 'quorum, semaphore, 200 of 200 held: tryUse()',
  limit: 200,
  held: 200,
  async ours(pool) {
    checkRefused((await pool.tryUse(noWork)).acquired);
    // redis-semaphore sleeps after its last attempt, and a process that wakes from a timer is slower.
    await sleep(0);
  },
  theirs: async (permit) => checkRefused(await permit.tryAcquire()),
});

/** Holds `depth` locks for good, each inside the one before. Resolves with a `call` that runs inside them all. */
function nestedIn(holdfast: Holdfast, depth: number, call: Call): Promise<Call> {
  if (depth === 0) return Promise.resolve(AsyncLocalStorage.bind(call));
  return new Promise((resolve, reject) => {
    const hold = (): Promise<never> => {
      resolve(nestedIn(holdfast, depth - 1, call));
      return new Promise(() => {});
    };
    holdfast.lock(newName(), { ttlMs: LONG_MS }).use(hold).catch(reject);
  });
}

export const NESTED: Case = {
  name: 'lock, inside 1,000 nested leases',
  peer: REDIS_SEMAPHORE,
  keepsData: true,
  ours: withHoldfast((holdfast) => nestedIn(holdfast, 1_000, () => holdfast.lock(newName()).use(noWork))),
  theirs: freeMutex(),
};

export const MANY_HELD: readonly Case[] = [MOSTLY_HELD, FULL, NESTED];
