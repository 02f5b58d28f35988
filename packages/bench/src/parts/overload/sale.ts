/// <reference path="../../libraries/untyped.d.ts" />
/** The ways to make one sale: read a counter, work, and write it back, unless the wait is too long. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { connect, ioredisOf } from '../../clients.ts';
import { nowMs } from '../../clock.ts';
import { TTL_MS } from '../../libraries/contender.ts';

export const WORK_MS = 5;

interface Order {
  /** The key of the counter. Its lock is named after it. */
  readonly key: string;
  readonly waitMs: number;
  /** Called each time the work begins. */
  onWork(): void;
}

/** Resolves with `false` if the caller gave up waiting. Rejects for any other failure. */
export type Sell = (order: Order) => Promise<boolean>;

const open = async (port: number): Promise<Redis> => ioredisOf(await connect('ioredis6', port));
const lockOf = ({ key }: Order): string => `lock:${key}`;

/** Resolves with the counter's next value. */
async function work({ onWork }: Order, sold: unknown): Promise<number> {
  onWork();
  await sleep(WORK_MS);
  return Number(sold) + 1;
}

async function readAndWrite(redis: Redis, order: Order): Promise<true> {
  await redis.set(order.key, await work(order, await redis.get(order.key)));
  return true;
}

const falseIf =
  (name: string) =>
  (error: Error): false => {
    if (error.name !== name) throw error;
    return false;
  };

async function holdfastUse(port: number): Promise<Sell> {
  const redis = await open(port);
  const holdfast = new (await import('holdfast')).Holdfast(redis);
  return (order) =>
    holdfast
      .lock(lockOf(order))
      .use(() => readAndWrite(redis, order), { waitMs: order.waitMs })
      .catch(falseIf('AcquireTimeoutError'));
}

async function holdfastTransact(port: number): Promise<Sell> {
  const holdfast = new (await import('holdfast')).Holdfast(await open(port));
  return (order) =>
    holdfast
      .lock(lockOf(order))
      .transact(
        [['GET', order.key]],
        async ([sold], tx) => {
          tx.write(['SET', order.key, await work(order, sold)]);
          return true;
        },
        { waitMs: order.waitMs },
      )
      .catch(falseIf('AcquireTimeoutError'));
}

async function redisSemaphore(port: number): Promise<Sell> {
  const redis = await open(port);
  const { Mutex } = await import('redis-semaphore');
  return async (order) => {
    const mutex = new Mutex(redis, lockOf(order), { acquireTimeout: order.waitMs });
    return (await mutex.tryAcquire()) && readAndWrite(redis, order).finally(() => mutex.release());
  };
}

/** redlock's default. It has no deadline, only a number of retries. */
const RETRY_DELAY_MS = 200;

async function redlock5(port: number): Promise<Sell> {
  const redis = await open(port);
  const { default: Redlock } = await import('redlock');
  const redlock = new Redlock([redis]);
  return async (order) => {
    const retryCount = Math.ceil(order.waitMs / RETRY_DELAY_MS);
    const lock = await redlock
      .acquire([lockOf(order)], TTL_MS, { retryCount })
      .catch(falseIf('ExecutionError'));
    return lock && readAndWrite(redis, order).finally(() => lock.release());
  };
}

/** `WATCH` belongs to a connection, so each caller takes one from a pool that grows as needed. */
async function watch(port: number): Promise<Sell> {
  const idle: Redis[] = [];
  return async (order) => {
    const deadline = nowMs() + order.waitMs;
    const redis = idle.pop() ?? (await open(port));
    let isSold = false;
    while (!isSold && nowMs() < deadline) {
      const [, sold] = await Promise.all([redis.watch(order.key), redis.get(order.key)]);
      const next = await work(order, sold);
      isSold = (await redis.multi().set(order.key, next).exec()) !== null;
    }
    idle.push(redis);
    return isSold;
  };
}

/** By contender id. The connections stay open until the process exits. */
export const SELLERS: Readonly<Record<string, (port: number) => Promise<Sell>>> = {
  holdfast: holdfastUse,
  'holdfast-transact': holdfastTransact,
  'redis-semaphore': redisSemaphore,
  redlock5,
  watch,
};
