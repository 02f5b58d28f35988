/**
 * During a migration, Holdfast and the previous library share locks: they exclude each other, and neither
 * starves.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { Redlock as Fork } from '@sesamecare-oss/redlock';
import { Holdfast } from 'holdfast';
import { Mutex as DropInMutex } from 'holdfast/redis-semaphore';
import { Redlock as DropIn } from 'holdfast/redlock';
import DropIn4 from 'holdfast/redlock4';
import { Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';
import Redlock5 from 'redlock';
import Redlock4 from 'redlock4';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../testkit/src/index.ts';

/** Resolves with the release, or `undefined` when somebody else has it. */
type Try = (name: string) => Promise<(() => Promise<unknown>) | undefined>;

interface Locks {
  tryAcquire: Try;
  /** Waits with the library's own retry settings. */
  use(name: string, work: () => Promise<void>): Promise<void>;
}

interface RedlockLike {
  acquire(names: string[], ttlMs: number, settings?: object): Promise<{ release(): Promise<unknown> }>;
}

const FAST_RETRIES = { retryCount: -1, retryDelay: 5, retryJitter: 5 };

function redlockLike(redlock: RedlockLike): Locks {
  const acquire = async (name: string, settings: object) => {
    const lock = await redlock.acquire([name], 10_000, settings);
    return () => lock.release();
  };
  return {
    tryAcquire: (name) => acquire(name, { retryCount: 0 }).catch(() => undefined),
    async use(name, work) {
      const release = await acquire(name, {});
      await work();
      await release();
    },
  };
}

interface Redlock4Like {
  lock(name: string, ttlMs: number): Promise<{ unlock(): Promise<unknown> }>;
}

function redlock4Like(make: (settings: typeof FAST_RETRIES) => Redlock4Like): Locks {
  const [once, patient] = [make({ ...FAST_RETRIES, retryCount: 0 }), make(FAST_RETRIES)];
  return {
    async tryAcquire(name) {
      const lock = await once.lock(name, 10_000).catch(() => undefined);
      return lock && (() => lock.unlock());
    },
    async use(name, work) {
      const lock = await patient.lock(name, 10_000);
      await work();
      await lock.unlock();
    },
  };
}

interface MutexLike {
  tryAcquire(): Promise<boolean>;
  acquire(): Promise<void>;
  release(): Promise<void>;
}

function mutexLike(make: (name: string, options: { acquireAttemptsLimit?: number }) => MutexLike): Locks {
  return {
    async tryAcquire(name) {
      const mutex = make(name, { acquireAttemptsLimit: 1 });
      return (await mutex.tryAcquire()) ? () => mutex.release() : undefined;
    },
    async use(name, work) {
      const mutex = make(name, {});
      await mutex.acquire();
      await work();
      await mutex.release();
    },
  };
}

/** Polls, like many hand-written locks and redis-py's Lock. */
function polling(tryAcquire: Try): Locks {
  return {
    tryAcquire,
    async use(name, work) {
      for (;;) {
        const release = await tryAcquire(name);
        if (release === undefined) {
          await setTimeout(5);
          continue;
        }
        await work();
        await release();
        return;
      }
    },
  };
}

const DELETE_IF_EQUAL =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end";

let server: RedisProcess;
const clients: Redis[] = [];
const connect = () => {
  const client = new Redis({ host: '127.0.0.1', port: server.port });
  clients.push(client);
  return client;
};

beforeAll(async () => {
  server = await startServer();
});
afterAll(async () => {
  for (const client of clients) client.disconnect();
  await server?.shutdown();
});

const dropInRedlock = () => redlockLike(new DropIn([connect()], { ...FAST_RETRIES, queue: false }));

function handMade(): Locks {
  const client = connect();
  return polling(async (name) => {
    const value = randomUUID();
    const taken = await client.set(name, value, 'PX', 10_000, 'NX');
    return taken === null ? undefined : () => client.eval(DELETE_IF_EQUAL, 1, name, value);
  });
}

/** As docs/stack/migrating.md recommends while both run. */
function ownApi(): Locks {
  const holdfast = new Holdfast(connect(), { prefix: false });
  return polling(async (name) => {
    const lease = await holdfast.lock(name).tryAcquire();
    return lease && (() => lease.release());
  });
}

const PAIRS: Record<string, { before: () => Locks; after: () => Locks }> = {
  "a hand-made lock, or redis-py's": { before: handMade, after: ownApi },
  'redlock 5': {
    before: () => redlockLike(new Redlock5([connect()], FAST_RETRIES) as unknown as RedlockLike),
    after: dropInRedlock,
  },
  '@sesamecare-oss/redlock': {
    before: () => redlockLike(new Fork([connect()], FAST_RETRIES)),
    after: dropInRedlock,
  },
  'redlock 4': {
    before: () => redlock4Like((settings) => new Redlock4([connect()], settings)),
    after: () => redlock4Like((settings) => new DropIn4([connect()], { ...settings, queue: false })),
  },
  "redis-semaphore's Mutex": {
    before: () => {
      const client = connect();
      return mutexLike((name, options) => new Mutex(client, name, options));
    },
    after: () => {
      const client = connect();
      return mutexLike((name, options) => new DropInMutex(client, name, { ...options, queue: false }));
    },
  },
};

describe.each(Object.entries(PAIRS))('sharing a lock with %s', (title, { before, after }) => {
  test('each is refused while the other holds the lock', async () => {
    const name = `held beside ${title}`;
    const [old, dropIn] = [before(), after()];
    for (const [holder, other] of [
      [old, dropIn],
      [dropIn, old],
    ] as const) {
      const release = await holder.tryAcquire(name);
      expect(await other.tryAcquire(name)).toBeUndefined();
      await release?.();
      await (await other.tryAcquire(name))?.();
    }
    expect(await server.command('EXISTS', name)).toBe(0);
  });

  test('neither starves, and their holds never overlap', async () => {
    const name = `busy beside ${title}`;
    let inside = 0;
    let over = false;
    const turnsOf = async (locks: Locks) => {
      for (let turns = 1; ; turns++) {
        await locks.use(name, async () => {
          expect(++inside).toBe(1);
          await new Promise(setImmediate);
          inside--;
        });
        if (turns === 10 || over) return turns;
      }
    };
    // Holdfast's callers keep contending until the previous library has had ten turns.
    const workload = Array.from({ length: 4 }, async () => {
      const locks = after();
      while (!over) await turnsOf(locks);
    });
    expect(await turnsOf(before())).toBe(10);
    over = true;
    await Promise.all(workload);
  });
});
