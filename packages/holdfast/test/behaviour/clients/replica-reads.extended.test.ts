/**
 * A Cluster client that reads from replicas marks its connections READONLY. On such a connection, a demoted
 * master runs a script instead of redirecting it.
 */
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { createCluster as createCluster5 } from 'redis5';
import { expect, test } from 'vitest';
import {
  type ClusterNode,
  eventually,
  type RedisProcess,
  startCluster,
} from '../../../../testkit/src/index.ts';
import type { Made } from '../../suites/clients.ts';
import { glide } from '../../suites/glide.ts';
import { instanceOf } from '../support/instance.ts';

const host = '127.0.0.1';

function viaNodeRedis(create: typeof createCluster) {
  return async (port: number): Promise<Made> => {
    const client = create({ rootNodes: [{ socket: { host, port } }], useReplicas: true });
    await client.on('error', () => {}).connect();
    return { client, end: async () => client.destroy() };
  };
}

async function viaIoredis(port: number): Promise<Made> {
  const client = new Cluster([{ host, port }], { scaleReads: 'all' }).on('error', () => {});
  await client.ping();
  return { client, end: async () => client.disconnect() };
}

async function viaGlide(port: number): Promise<Made> {
  const client = await glide?.GlideClusterClient.createClient({
    addresses: [{ host, port }],
    readFrom: 'preferReplica',
    requestTimeout: 5_000,
    periodicChecks: 'disabled',
  });
  return { client: client as object, end: async () => client?.close() };
}

/** Loses no write, and needs no election: a master would not vote again for twice the node timeout. */
async function promote({ server: replica }: ClusterNode, { server: master }: ClusterNode): Promise<void> {
  const offset = async (server: RedisProcess) =>
    Number(/master_repl_offset:(\d+)/.exec(String(await server.command('INFO', 'replication')))?.[1]);
  const written = await offset(master);
  await eventually(async () => (await offset(replica)) >= written);
  await replica.command('CLUSTER', 'FAILOVER', 'TAKEOVER');
  await eventually(async () => /slave.*connected/.test(String(await master.command('ROLE'))));
}

test.for([
  { name: 'node-redis 6 with useReplicas', connect: viaNodeRedis(createCluster) },
  { name: 'node-redis 5 with useReplicas', connect: viaNodeRedis(createCluster5 as never) },
  { name: 'ioredis with scaleReads', connect: viaIoredis },
  ...(glide ? [{ name: 'GLIDE with readFrom', connect: viaGlide }] : []),
])('$name follows planned failovers, there and back', { timeout: 120_000 }, async ({ connect }) => {
  await using cluster = await startCluster({ masters: 1 });
  const [first, second] = [cluster.node(0), cluster.node(1)];
  await using one = instanceOf(await connect(first.server.port), { ttlMs: 600_000, waitMs: 10_000 });
  const lease = await one.holdfast.lock('held').acquire();

  await promote(second, first);
  expect(await lease.renew()).toBe('renewed');
  await promote(first, second);
  expect(await one.holdfast.lock('free').use(() => 'ran')).toBe('ran');
  await promote(second, first);
  expect(await lease.release()).toBe('released');
  expect(await second.server.command('EXISTS', 'held')).toBe(0);
});
