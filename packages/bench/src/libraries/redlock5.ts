/// <reference path="./untyped.d.ts" />
import type { Redis } from 'ioredis';
import type { Settings } from 'redlock';
import { ioredisOf } from '../clients.ts';
import { type Contender, type Lock, TTL_MS } from './contender.ts';
import { adaptRedlock, singleAttempts } from './redlock-adapter.ts';

/**
 * Retries for about 10 s, as redis-semaphore does. On a saturated lock, shorter delays were no better and
 * longer ones worse.
 */
export const SHORT_RETRIES: Partial<Settings> = { retryCount: 1_000, retryDelay: 10, retryJitter: 10 };

async function open(clients: readonly Redis[], ttlMs: number, settings?: Partial<Settings>): Promise<Lock> {
  const { default: Redlock } = await import('redlock');
  return adaptRedlock(new Redlock(clients, settings), ttlMs);
}

const common = {
  role: 'rival',
  package: 'redlock',
  on: ['ioredis6', 'ioredis5'],
  commands: { evalsha: 1 },
} as const;

export const redlock5: Contender = {
  ...common,
  id: 'redlock5',
  label: 'redlock 5',
  lock: (client, { ttlMs }) => open([ioredisOf(client)], ttlMs),
  quorum: (nodes) => open(nodes, TTL_MS),
};

export const redlock5Best: Contender = {
  ...common,
  id: 'redlock5-best',
  label: 'redlock 5, retries 10 ms',
  tuned: true,
  lock: (client, { ttlMs }) => open([ioredisOf(client)], ttlMs, SHORT_RETRIES),
  quorum: async (nodes) => singleAttempts(await open(nodes, TTL_MS, { retryCount: 0 })),
};
