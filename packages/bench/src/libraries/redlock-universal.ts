import type { Redis } from 'ioredis';
import type { createLock } from 'redlock-universal';
import type { Client } from '../clients.ts';
import { type Contender, type Lock, TTL_MS } from './contender.ts';

interface Retries {
  readonly retryAttempts: number;
  readonly retryDelay: number;
}

/**
 * Retries for about 10 s, like redis-semaphore. On three servers, 10 ms was the best of 2, 5, 10, 20 and 50.
 */
const FAST_RETRIES: Retries = { retryDelay: 10, retryAttempts: 1_000 };

/** A lock object belongs to one name. It is reused while the name stays the same. */
function locks(lockOf: (key: string) => ReturnType<typeof createLock>): Lock {
  let last: { name: string; lock: ReturnType<typeof createLock> } | undefined;
  return {
    async acquire(name) {
      if (last?.name !== name) last = { name, lock: lockOf(name) };
      const { lock } = last;
      const handle = await lock.acquire();
      return () => lock.release(handle);
    },
  };
}

async function open(client: Client, ttl: number, retries?: Retries): Promise<Lock> {
  const { createLock, IoredisAdapter, NodeRedisAdapter } = await import('redlock-universal');
  const adapter =
    client.kind === 'ioredis' ? new IoredisAdapter(client.redis) : new NodeRedisAdapter(client.redis);
  return locks((key) => createLock({ adapter, key, ttl, ...retries }));
}

async function openQuorum(nodes: readonly Redis[], retries?: Retries): Promise<Lock> {
  const { createRedlock, IoredisAdapter } = await import('redlock-universal');
  const adapters = nodes.map((node) => new IoredisAdapter(node));
  return locks((key) => createRedlock({ adapters, key, ttl: TTL_MS, ...retries }));
}

const withRetries = (retries?: Retries) =>
  ({
    role: 'rival',
    package: 'redlock-universal',
    on: ['ioredis6', 'ioredis5', 'node-redis'],
    commands: { set: 1, evalsha: 1, eval: 1 },
    lock: (client, { ttlMs }) => open(client, ttlMs, retries),
    quorum: (nodes) => openQuorum(nodes, retries),
  }) satisfies Partial<Contender>;

export const redlockUniversal: Contender = {
  ...withRetries(),
  id: 'redlock-universal',
  label: 'redlock-universal',
};

export const redlockUniversalBest: Contender = {
  ...withRetries(FAST_RETRIES),
  id: 'redlock-universal-best',
  label: 'redlock-universal, retries 10 ms',
  tuned: true,
};
