/** Finds queues whose workers have exited, by checking related keys. */
import type { Redis } from 'ioredis';
import { pipelined } from '../inspect/scan.ts';
import type { Finding } from './finding.ts';
import { BULL_ACTIVE, REDISSON_QUEUE } from './layouts.ts';
import type { Observed } from './observe.ts';
import { verdict } from './rules.ts';

export async function deadQueues(redis: Redis, observed: readonly Observed[]): Promise<Finding[]> {
  const found = await Promise.all([
    ...observed.filter(({ key }) => BULL_ACTIVE.test(key)).map((one) => bull(redis, one)),
    ...observed.filter(({ key }) => REDISSON_QUEUE.test(key)).map((one) => redisson(redis, one)),
  ]);
  return found.flat();
}

/** In BullMQ, each active job has a lock that its worker renews. A job without one has lost its worker. */
async function bull(redis: Redis, observed: Observed): Promise<readonly Finding[]> {
  const [, queue = ''] = BULL_ACTIVE.exec(observed.key) ?? [];
  const jobs = observed.items ?? [];
  const locks = await exist(
    redis,
    jobs.map((job) => `${queue}:${job}:lock`),
  );
  const dead = locks.filter((lock) => lock === 0).length;
  if (dead === 0) return [];
  const evidence = `its name; ${dead} of ${jobs.length} active jobs have no live worker`;
  return verdict(observed, { library: 'BullMQ', sure: 'likely', evidence }, ['dead queue']).findings;
}

/** A Redisson fair lock that is free but has a queue has lost its waiters. */
async function redisson(redis: Redis, observed: Observed): Promise<readonly Finding[]> {
  const [, lock = ''] = REDISSON_QUEUE.exec(observed.key) ?? [];
  const [held] = await exist(redis, [lock]);
  if (held !== 0 || observed.ttlMs !== undefined) return [];
  const evidence = `its name; ${observed.size} queued for a free lock`;
  return verdict(observed, { library: 'Redisson', sure: 'likely', evidence }, ['dead queue']).findings;
}

/** Whether each key exists. Empty if the keys are on another Cluster node. */
async function exist(redis: Redis, keys: readonly string[]): Promise<unknown[]> {
  try {
    return await pipelined(redis, keys, (key) => ['EXISTS', key]);
  } catch (error) {
    if (/^MOVED/.test((error as Error).message)) return [];
    throw error;
  }
}
