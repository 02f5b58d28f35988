import { Holdfast, type HoldfastOptions } from 'holdfast';
import { Cluster as Client } from 'ioredis';
import { onTestFinished } from 'vitest';
import { type Cluster, eventually, type RedisProcess } from '../../../testkit/src/index.ts';
import { roleOf } from '../../../testkit/src/replica.ts';

/** One name for each shard of a new Cluster, in the order of its nodes. */
export const NAMES = ['first{b}', 'second{c}', 'third{a}'] as const;

export function urlOf({ ports }: Pick<Cluster, 'ports'>): string {
  return `redis-cluster://${ports.map((port) => `127.0.0.1:${port}`).join(',')}`;
}

export function addressOf({ port }: RedisProcess): string {
  return `127.0.0.1:${port}`;
}

/** By default, its leases outlast any test. It is closed when the test ends. */
export function instanceIn(
  { ports }: Pick<Cluster, 'ports'>,
  options: Partial<HoldfastOptions> = { ttlMs: 600_000, waitMs: 60_000 },
): Holdfast {
  const client = new Client(ports.map((port) => ({ host: '127.0.0.1', port }))).on('error', () => {});
  const holdfast = new Holdfast(client, { prefix: false, ...options });
  holdfast.on('warning', () => {});
  onTestFinished(async () => {
    client.disconnect();
    await holdfast.close();
  });
  return holdfast;
}

/** Promotes a replica without its primary, as the Cluster would after its node timeout. */
export async function takeOver(replica: RedisProcess): Promise<void> {
  await replica.command('CLUSTER', 'FAILOVER', 'TAKEOVER');
  await eventually(async () => (await roleOf(replica)) === 'master');
}
