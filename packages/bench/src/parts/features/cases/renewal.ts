/** A process that holds many locks and is otherwise idle. A call is one renewal. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import type { Case, Workload } from '../case.ts';
import { ioredis, newName, REDIS_SEMAPHORE, times, withHoldfast, withRedisSemaphore } from '../sides.ts';

const BATCHES = 100;
const PER_BATCH = 100;
const INTERVAL_MS = 2_000;
/** Holdfast renews after a third of the TTL. */
const TTL_MS = 3 * INTERVAL_MS;

interface Held {
  release(): Promise<unknown>;
}

/** Both libraries renew with one PEXPIRE, inside a script. */
async function renewalsSoFar(redis: Redis): Promise<number> {
  return Number(/cmdstat_pexpire:calls=(\d+)/.exec(await redis.info('commandstats'))?.[1] ?? 0);
}

function renewing(redis: Redis, acquire: () => Promise<Held>): Workload {
  const held: Held[] = [];
  return {
    /** Spreads the acquires over one interval, and warms up for another. */
    async before() {
      for (let i = 0; i < BATCHES; i++) {
        const [batch] = await Promise.all([
          Promise.all(times(PER_BATCH, acquire)),
          sleep(INTERVAL_MS / BATCHES),
        ]);
        held.push(...batch);
      }
      await sleep(INTERVAL_MS);
    },
    async run() {
      const before = await renewalsSoFar(redis);
      await sleep(2 * INTERVAL_MS);
      return { calls: (await renewalsSoFar(redis)) - before };
    },
    after: () => Promise.all(held.splice(0).map((one) => one.release())),
  };
}

export const RENEWAL: Case = {
  name: 'one renewal, of 10,000 held locks',
  peer: REDIS_SEMAPHORE,
  size: { calls: 1, warmUpRounds: 0, rounds: 1 },
  ours: withHoldfast(async (holdfast, setup) =>
    renewing(await ioredis(setup), () => holdfast.lock(newName()).acquire({ ttlMs: TTL_MS })),
  ),
  theirs: withRedisSemaphore(({ Mutex }, redis) =>
    renewing(redis, async () => {
      // By default, a lost lock crashes the process.
      const options = { lockTimeout: TTL_MS, refreshInterval: INTERVAL_MS, onLockLost: () => {} };
      const mutex = new Mutex(redis, newName(), options);
      await mutex.acquire();
      return mutex;
    }),
  ),
};
