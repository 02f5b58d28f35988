/** A slot lookup runs in the background, so it can outlast the user's client. */
import { createCluster } from 'redis';
import { createCluster as createCluster5 } from 'redis5';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type ClusterNode, eventually, startCluster } from '../../../testkit/src/index.ts';
import { fromNodeRedisCluster } from '../../src/index.ts';
import { ON_SHARD } from '../behaviour/support/cluster.ts';

test.each([
  { version: 5, create: createCluster5 as unknown as typeof createCluster },
  { version: 6, create: createCluster },
])(
  'node-redis $version keeps no connection if it is ended during a lookup',
  async ({ create }) => {
    await using cluster = await startCluster();
    const rootNodes = cluster.nodes.map(({ server }) => ({
      socket: { host: '127.0.0.1', port: server.port },
    }));
    const endings = ['destroy', 'close'] as const;
    const clients = await Promise.all(
      endings.map(async (end) => {
        const client = create({ rootNodes, defaults: { name: 'ended' } }).on('error', () => {});
        await client.connect();
        onTestFinished(() => client.destroy());
        // No event marks the start of a lookup.
        const slots = (client as unknown as { _slots: { rediscover(from: object): Promise<void> } })._slots;
        const rediscover = slots.rediscover.bind(slots);
        vi.spyOn(slots, 'rediscover').mockImplementationOnce(async (from) => {
          await Promise.all([rediscover(from), client[end]()]);
        });
        return client;
      }),
    );
    const replica = cluster.nodes.find(({ masterIndex }) => masterIndex === 0) as ClusterNode;
    await cluster.failover(replica);
    for (const { server } of cluster.nodes.filter((node) => node !== replica))
      await eventually(
        async () =>
          String(await server.command('DEL', ON_SHARD[0]).catch(String)).endsWith(`:${replica.server.port}`),
        { what: 'every node redirects to the new primary' },
      );

    await Promise.all(clients.map((client) => fromNodeRedisCluster(client).findPrimary?.(ON_SHARD[0])));

    expect(clients.map(({ isOpen }) => isOpen)).toEqual([false, false]);
    const connections = () =>
      Promise.all(cluster.nodes.map(({ server }) => server.command('CLIENT', 'LIST')));
    await eventually(async () => !String(await connections()).includes('name=ended'), {
      what: 'all connections are closed',
    });
  },
  120_000,
);
