/** `holdfast/redis-semaphore` does what programs written for redis-semaphore rely on. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { closedPort, eventually, type RedisProcess, startServer } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import {
  type LockOptions,
  LostLockError,
  MultiSemaphore,
  Mutex,
  RedlockMultiSemaphore,
  RedlockMutex,
  RedlockSemaphore,
  Semaphore,
  TimeoutError,
} from '../../src/integrations/redis-semaphore/index.ts';

const ONCE = { acquireAttemptsLimit: 1 };
const POLLS_TWICE = { acquireAttemptsLimit: 2, retryInterval: 1, queue: false };

let servers: RedisProcess[];
let clients: Redis[];
let redis: Redis;
let names = 0;
const fresh = () => `resource ${++names}`;

beforeAll(async () => {
  servers = await Promise.all([1, 2, 3].map(() => startServer()));
  clients = servers.map(({ port }) => new Redis({ host: '127.0.0.1', port }));
  [redis] = clients as [Redis, Redis, Redis];
});
afterAll(async () => {
  for (const client of clients ?? []) client.disconnect();
  await Promise.all((servers ?? []).map((server) => server.shutdown()));
});

const KINDS = {
  Mutex: (key: string, options?: LockOptions) => new Mutex(redis, key, options),
  Semaphore: (key: string, options?: LockOptions) => new Semaphore(redis, key, 1, options),
  MultiSemaphore: (key: string, options?: LockOptions) => new MultiSemaphore(redis, key, 3, 2, options),
  RedlockMutex: (key: string, options?: LockOptions) => new RedlockMutex(clients, key, options),
  RedlockSemaphore: (key: string, options?: LockOptions) => new RedlockSemaphore(clients, key, 1, options),
  RedlockMultiSemaphore: (key: string, options?: LockOptions) =>
    new RedlockMultiSemaphore(clients, key, 3, 2, options),
};

describe.each(Object.entries(KINDS))('%s', (_, make) => {
  test('a second caller is turned away, or waits', async () => {
    const key = fresh();
    const [first, second] = [make(key), make(key)];
    await first.acquire();
    expect([first.isAcquired, second.isAcquired]).toEqual([true, false]);
    expect(await make(key, ONCE).tryAcquire()).toBe(false);
    await expect(make(key, POLLS_TWICE).acquire()).rejects.toBeInstanceOf(TimeoutError);
    const waiting = second.acquire();
    await first.release();
    await waiting;
    await first.release(); // a repeated release must not affect the new holder
    expect([first.isAcquired, second.isAcquired]).toEqual([false, true]);
    expect(await make(key, ONCE).tryAcquire()).toBe(false);
    await second.release();
  });

  test('another process takes over with acquiredExternally', async () => {
    const key = fresh();
    const scheduler = make(key, { refreshInterval: 0, lockTimeout: 60_000 });
    const { identifier } = scheduler;
    await scheduler.acquire();
    expect(scheduler.identifier).toBe(identifier);
    const handler = make(key, { identifier, acquiredExternally: true });
    await handler.acquire();
    expect(await make(key, ONCE).tryAcquire()).toBe(false);
    await handler.release();
    const late = make(key, { identifier, acquiredExternally: true });
    expect(await late.tryAcquire()).toBe(false);
    await expect(late.acquire()).rejects.toBeInstanceOf(TimeoutError);
    const next = make(key, ONCE);
    expect(await next.tryAcquire()).toBe(true);
    await next.release();
  });
});

test('a mutex is renewed until stopRefresh, and then expires', async () => {
  const key = fresh();
  const mutex = new Mutex(redis, key, { lockTimeout: 2_000, refreshInterval: 30 });
  await mutex.acquire();
  let last = Infinity;
  const rises = async () => {
    const before = last;
    last = await redis.pttl(`mutex:${key}`);
    return last > before;
  };
  await eventually(rises, { what: 'a renewal', everyMs: 10 });
  expect(mutex.isAcquired).toBe(true);
  mutex.stopRefresh();
  await eventually(() => !mutex.isAcquired, { what: 'the mutex to expire' });
  await new Mutex(redis, key).acquire();
});

test('onLockLost is called when the key is deleted', async () => {
  const key = fresh();
  const lost = new Promise<[Mutex, LostLockError]>((resolve) => {
    const mutex = new Mutex(redis, key, {
      lockTimeout: 2_000,
      onLockLost(error) {
        resolve([this as Mutex, error]);
      },
    });
    void mutex.acquire().then(() => redis.del(`mutex:${key}`));
  });
  const [mutex, error] = await lost;
  expect(error).toBeInstanceOf(LostLockError);
  expect(mutex.isAcquired).toBe(false);
});

test('a shared Mutex object admits one caller at a time', async () => {
  const mutex = new Mutex(redis, fresh());
  let inside = 0;
  const visit = async () => {
    await mutex.acquire();
    expect(++inside).toBe(1);
    await new Promise(setImmediate);
    inside--;
    await mutex.release();
  };
  await Promise.all(Array.from({ length: 20 }, visit));
});

test('a higher limit admits more callers at once', async () => {
  const key = fresh();
  const held = new Semaphore(redis, key, 1);
  await held.acquire();
  const more = new Semaphore(redis, key, 2, ONCE);
  expect(await more.tryAcquire()).toBe(true);
  expect(await new Semaphore(redis, key, 2, ONCE).tryAcquire()).toBe(false);
  await Promise.all([held.release(), more.release()]);
});

test('a signal aborts the wait', async () => {
  const key = fresh();
  const mutex = new Mutex(redis, key);
  await mutex.acquire();
  for (const queue of [true, false]) {
    const reason = new Error('enough');
    const waiting = new Mutex(redis, key, { queue }).acquire(AbortSignal.any([AbortSignal.timeout(20)]));
    await expect(waiting).rejects.toMatchObject({ name: 'TimeoutError' });
    await expect(new Mutex(redis, key, { queue }).acquire(AbortSignal.abort(reason))).rejects.toBe(reason);
  }
  await mutex.release();
});

test('a semaphore adopts a detached Holdfast lease', async () => {
  const holdfast = new Holdfast(redis, { prefix: false });
  const key = fresh();
  const lease = await holdfast.semaphore(`holdfast-semaphore:${key}`, { limit: 1 }).acquire();
  const handler = new Semaphore(redis, key, 1, {
    identifier: await lease.detach(),
    acquiredExternally: true,
  });
  expect(await handler.tryAcquire()).toBe(true);
  await handler.release();
  expect(await new Semaphore(redis, key, 1, ONCE).tryAcquire()).toBe(true);
  await holdfast.close();
});

test('times out if a majority is unreachable', async () => {
  const port = await closedPort();
  const dead = [1, 2].map(() =>
    new Redis({ host: '127.0.0.1', port, maxRetriesPerRequest: 0 }).on('error', () => {}),
  );
  const mutex = new RedlockMutex([redis, ...dead], fresh(), { acquireTimeout: 50 });
  await expect(mutex.acquire()).rejects.toMatchObject({
    name: 'TimeoutError',
    cause: { name: 'QuorumError' },
  });
  for (const client of dead) client.disconnect();
});
