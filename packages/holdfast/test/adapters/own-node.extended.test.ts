/** In a Cluster or with Sentinel, a subscriber goes to the client's own node, with that node's login. */
import { Cluster as Cluster6, Redis as Redis6 } from 'ioredis';
import { Cluster as Cluster5, Redis as Redis5 } from 'ioredis5';
import { Redis as Valkey, Cluster as ValkeyCluster } from 'iovalkey';
import * as redis6 from 'redis';
import * as redis5 from 'redis5';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  type Cluster,
  eventually,
  keySlot,
  type SentinelGroup,
  startCluster,
  startProxy,
  startSentinel,
  startServer,
} from '../../../testkit/src/index.ts';
import { subscribe } from './derived.ts';

const host = '127.0.0.1';
/** One for each of three masters. */
const CHANNELS = ['{b}', '{c}', '{a}'];

describe('in a Cluster', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicasPerMaster: 0, server: { unixSocket: true } });
    for (const { server } of cluster.nodes)
      await server.command('ACL', 'SETUSER', 'app', 'on', `>for-${server.port}`, '~*', '&*', '+@all');
  }, 60_000);
  afterAll(() => cluster?.shutdown());

  async function expectSubscribers(client: object): Promise<void> {
    for (const tag of CHANNELS) {
      const { channel } = await subscribe(client, tag + crypto.randomUUID());
      const { server } = await cluster.nodeForSlot(keySlot(tag));
      expect(await server.command('PUBSUB', 'SHARDNUMSUB', channel)).toEqual([channel, 1]);
    }
  }

  /** A tunnel to each node, and a map that leads all other addresses to a server outside the Cluster. */
  async function tunnelled() {
    const stranger = await startServer();
    const elsewhere = await startProxy(stranger);
    const tunnels = await Promise.all(cluster.nodes.map(({ server }) => startProxy(server)));
    onTestFinished(async () => {
      for (const one of [...tunnels, elsewhere, stranger]) await one[Symbol.asyncDispose]();
    });
    const map = (address: string) => {
      const tunnel = tunnels[cluster.ports.findIndex((port) => address === `${host}:${port}`)];
      return { host, port: (tunnel ?? elsewhere).port };
    };
    return { elsewhere, map, seed: map(`${host}:${cluster.ports[0]}`) };
  }

  describe.each([
    ['ioredis 6', Cluster6],
    ['ioredis 5', Cluster5],
    ['iovalkey', ValkeyCluster],
  ] as [string, typeof Cluster6][])('%s', (_, Class) => {
    async function open(...args: ConstructorParameters<typeof Cluster6>) {
      const client = new Class(...args).on('error', () => {});
      onTestFinished(() => client.disconnect());
      await eventually(() => client.status === 'ready');
      return client;
    }

    test('logs in to each node with its own password', async () => {
      for (const { server } of cluster.nodes) await server.command('ACL', 'LOG', 'RESET');
      await expectSubscribers(
        await open(cluster.ports.map((port) => ({ host, port, username: 'app', password: `for-${port}` }))),
      );
      for (const { server } of cluster.nodes) expect(await server.command('ACL', 'LOG')).toEqual([]);
    });

    test('applies a natMap function once, also after a slot has moved', async () => {
      const { elsewhere, map, seed } = await tunnelled();
      const client = await open([seed], { natMap: map });
      await expectSubscribers(client);
      const slot = keySlot('{moving}');
      const from = cluster.nodes.indexOf(await cluster.nodeForSlot(slot));
      await cluster.migrateSlot(slot, (from + 1) % 3);
      const { channel } = await subscribe(client, '{moving}');
      const { server } = cluster.node((from + 1) % 3);
      expect(await server.command('PUBSUB', 'SHARDNUMSUB', channel)).toEqual([channel, 1]);
      expect(elsewhere.stats.accepted).toBe(0);
    });
  });

  test.each([redis6, redis5 as unknown as typeof redis6])(
    "node-redis does not apply one node's entry of nodeAddressMap to another (%#)",
    async ({ createCluster }) => {
      const { server } = await cluster.nodeForSlot(keySlot('{b}'));
      const client = createCluster({
        rootNodes: [{ socket: { host, port: server.port } }],
        nodeAddressMap: { [`${host}:${server.port}`]: { path: server.socketPath } as never },
        minimizeConnections: true,
      });
      await client.on('error', () => {}).connect();
      onTestFinished(() => client.destroy());
      await client.get('{b}');
      await expectSubscribers(client);
    },
  );
});

describe('with Sentinel', () => {
  let own: SentinelGroup;
  let other: SentinelGroup;
  beforeAll(async () => {
    own = await startSentinel({ replicas: 0, sentinels: 1 });
    other = await startSentinel({ replicas: 0, sentinels: 1 });
  }, 60_000);
  afterAll(() => Promise.all([own?.shutdown(), other?.shutdown()]));

  test.each([
    ['ioredis 6', Redis6],
    ['ioredis 5', Redis5],
    ['iovalkey', Valkey],
  ] as [string, typeof Redis6][])(
    '%s stays with its group if the list of Sentinels is reused',
    async (_, Class) => {
      const sentinels = own.sentinelPorts.map((port) => ({ host, port }));
      const client = new Class({ name: own.masterName, sentinels }).on('error', () => {});
      onTestFinished(() => client.disconnect());
      await client.ping();
      sentinels.splice(0, 1, ...other.sentinelPorts.map((port) => ({ host, port })));
      const { channel } = await subscribe(client);
      expect(await own.master.command('PUBSUB', 'NUMSUB', channel)).toEqual([channel, 1]);
    },
  );
});
