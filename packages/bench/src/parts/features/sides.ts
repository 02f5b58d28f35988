/** What the cases are made of. All of it runs in the measured processes. */
import type { Holdfast } from 'holdfast';
import type { Redis } from 'ioredis';
import type * as RedisSemaphore from 'redis-semaphore';
import { connect, ioredisOf } from '../../clients.ts';
import type { Call, Setup, Side, Workload } from './case.ts';

export const PREFIX = 'lock';
export const REDIS_SEMAPHORE = 'redis-semaphore';
export const LIMIT = 5;
/** A TTL that outlasts a case. */
export const LONG_MS = 600_000;

let serial = 0;
export const newName = (): string => `order:${process.pid}:${serial++}`;
/** The same name for every call of a side. */
export const sameName = (): string => `pool:${process.pid}`;

export const noWork = async (): Promise<void> => {};

export const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

export const ioredis = async ({ port }: Pick<Setup, 'port'>): Promise<Redis> =>
  ioredisOf(await connect('ioredis6', port));

export const nodes = ({ ports }: Setup): Promise<Redis[]> =>
  Promise.all(ports.map((port) => ioredis({ port })));

type Made = Call | Workload | Promise<Call | Workload>;

export async function holdfastOn(client: unknown): Promise<Holdfast> {
  const { Holdfast } = await import('holdfast');
  return new Holdfast(client, { prefix: PREFIX });
}

export function withHoldfast(
  make: (holdfast: Holdfast, setup: Setup) => Made,
  open: (setup: Setup) => Promise<unknown> = ioredis,
): Side {
  return async (setup) => make(await holdfastOn(await open(setup)), setup);
}

export function withRedisSemaphore(
  make: (library: typeof RedisSemaphore, redis: Redis, setup: Setup) => Made,
  open: (setup: Setup) => Promise<Redis> = ioredis,
): Side {
  return async (setup) => make(await import('redis-semaphore'), await open(setup), setup);
}

export const overQuorum =
  (make: (library: typeof RedisSemaphore, all: Redis[]) => Made): Side =>
  async (setup) =>
    make(await import('redis-semaphore'), await nodes(setup));

/** A lock or semaphore of redis-semaphore, or of its drop-in. */
export interface Hold {
  acquire(): Promise<unknown>;
  release(): Promise<unknown>;
}

/** The counterpart of `use()`. */
export async function under<T>(hold: Hold, work: () => Promise<T>): Promise<T> {
  await hold.acquire();
  try {
    return await work();
  } finally {
    await hold.release();
  }
}

export const freeLock = (open?: (setup: Setup) => Promise<unknown>): Side =>
  withHoldfast((holdfast) => () => holdfast.lock(newName()).use(noWork), open);

export const freeMutex = (open?: (setup: Setup) => Promise<Redis>): Side =>
  withRedisSemaphore(
    ({ Mutex }, redis) =>
      () =>
        under(new Mutex(redis, newName()), noWork),
    open,
  );
