/** In a Cluster, a process has a channel for each slot in which it waits. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, test } from 'vitest';
import {
  type Cluster,
  eventually,
  keySlot,
  startCluster,
  startServer,
} from '../../../../testkit/src/index.ts';
import type { Holdfast } from '../../../src/index.ts';
import { clients, clusters, type Made } from '../../suites/clients.ts';
import { ON_SHARD, openCluster, peerOn, tierOfCluster, totalOf } from '../support/cluster.ts';

const NIGHTLY = { tags: ['nightly'] };
const NAMES = Array.from({ length: 60 }, (_, i) => `order:${i}`);
const channelsOf = ({ nodes }: Cluster): Promise<number> => totalOf(nodes, /pubsubshard_channels:(\d+)/);
const subscribesOf = ({ nodes }: Cluster): Promise<number> => totalOf(nodes, /_ssubscribe:calls=(\d+)/);

/** Makes a caller wait for each name, until the returned function is called. */
async function waitFor(holdfast: Holdfast, names: readonly string[]): Promise<() => Promise<unknown>> {
  const leases = await Promise.all(names.map((name) => holdfast.lock(name).acquire()));
  const waits = Promise.all(names.map((name) => holdfast.lock(name).use(() => {})));
  waits.catch(() => {});
  return () => Promise.all([waits, ...leases.map((lease) => lease.release())]);
}

describe.concurrent('subscriptions in a Cluster', () => {
  for (const kind of Object.keys(clusters))
    test(`${kind}: only channels that are in use stay`, tierOfCluster(kind), async ({ expect }) => {
      await using cluster = await startCluster({ replicasPerMaster: 0 });
      await using peer = await openCluster(kind, cluster.ports);
      const endStandby = await waitFor(peer.holdfast, ['leader']);
      const endWaits = await waitFor(peer.holdfast, [...NAMES, 'hot']);
      await eventually(async () => (await channelsOf(cluster)) === NAMES.length + 2);
      await endWaits();
      const subscribes = await subscribesOf(cluster);

      await eventually(async () => {
        await Promise.all([1, 2, 3].map(() => peer.holdfast.lock('hot').use(() => {})));
        return (await channelsOf(cluster)) === 2;
      });
      expect(await subscribesOf(cluster)).toBe(subscribes);

      const endAgain = await waitFor(peer.holdfast, NAMES);
      await eventually(async () => (await channelsOf(cluster)) > NAMES.length);
      await Promise.all([endAgain(), endStandby()]);
    });

  test('a dead primary causes no flood of connections to the others', NIGHTLY, async ({ expect }) => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await using peer = await openCluster('ioredis 6 Cluster', cluster.ports, { commandTimeoutMs: 5_000 });
    const many = Array.from({ length: 900 }, (_, i) => `user:${i}`).filter((name) => keySlot(name) > 11_000);
    await waitFor(peer.holdfast, ['leader{b}']);
    const endWaits = await waitFor(peer.holdfast, many);
    await eventually(async () => (await channelsOf(cluster)) > new Set(many.map(keySlot)).size);
    await endWaits();
    const connections = () => totalOf(cluster.nodes.slice(0, 2), /total_connections_received:(\d+)/);
    const before = await connections();
    await cluster.node(2).server.kill9();
    await sleep(4_000);
    expect((await connections()) - before).toBeLessThan(50);
  });

  test('a holder leaves the dead primary that has its process info alone', NIGHTLY, async ({ expect }) => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await using peer = await openCluster('ioredis 6 Cluster', cluster.ports, { commandTimeoutMs: 3_000 });
    await peer.holdfast.lock('warm').use(() => {});
    const dead = await eventually(async () => {
      const keys = await Promise.all(
        cluster.nodes.map(({ server }) => server.command('KEYS', '*:process:*')),
      );
      return cluster.nodes[keys.findIndex((found) => String(found) !== '')];
    });
    await peer.holdfast.lock(`job${ON_SHARD[(cluster.nodes.indexOf(dead) + 1) % 3]}`).acquire();
    const connections = () =>
      totalOf(
        cluster.nodes.filter((node) => node !== dead),
        /total_connections_received:(\d+)/,
      );
    const before = await connections();
    await dead.server.kill9();
    await sleep(8_000);
    expect((await connections()) - before).toBeLessThan(50);
  });

  test('a plain server keeps its one channel in a quorum with a Cluster', NIGHTLY, async ({ expect }) => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await using server = await startServer();
    const made = [
      await clusters['ioredis 6 Cluster']?.(cluster.ports),
      await clients['ioredis 6'](server),
    ] as Made[];
    await using peer = peerOn({
      client: made.map(({ client }) => client),
      end: async () => void (await Promise.all(made.map(({ end }) => end()))),
    });
    await waitFor(peer.holdfast, ['leader']);
    const endWait = await waitFor(peer.holdfast, ['order']);
    await eventually(async () => (await channelsOf(cluster)) === 2);
    await endWait();
    await eventually(async () => (await channelsOf(cluster)) === 1);
    expect(await server.command('PUBSUB', 'CHANNELS')).toHaveLength(1);
  });
});
