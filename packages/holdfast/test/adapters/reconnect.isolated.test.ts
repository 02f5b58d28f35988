/** The server is back, but the client is still in its pause between two attempts to reconnect. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type Redis } from 'ioredis';
import { describe, test } from 'vitest';
import { eventually, startCluster, startProxy, type TcpProxy } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { recorded } from '../behaviour/support/events.ts';
import { open } from '../behaviour/support/instance.ts';
import { fresh } from '../suites/backend.ts';
import { sharedServer } from '../suites/backends.ts';
import { type ClientName, clients } from '../suites/clients.ts';
import { tierOf } from '../suites/tiers.ts';

const server = sharedServer();
const HOUR_MS = 3_600_000;
/** Long enough for a probe. */
const PROBE_MS = 800;
const host = '127.0.0.1';

/** Starts an outage, in which the client's own timer never ends its first pause. */
async function pause(proxy: TcpProxy, client: object): Promise<Redis> {
  const redis = client as Redis;
  await redis.ping();
  await proxy.refuse();
  proxy.cut();
  await new Promise((resolve) => redis.once('reconnecting', resolve));
  clearTimeout(Reflect.get(redis, 'reconnectTimeout'));
  redis.emit('reconnecting', HOUR_MS);
  return redis;
}

describe.concurrent('with the default retryStrategy', () => {
  for (const kind of ['ioredis 6', 'ioredis 5', 'iovalkey'] as const) {
    test(`${kind} reconnects when the server is back`, tierOf(kind), async ({ expect }) => {
      await using proxy = await startProxy(await server());
      await using one = await open(proxy.port, { kind, ttlMs: HOUR_MS, waitMs: 45_000 });
      const lock = one.holdfast.lock(fresh('back'));
      const lease = await lock.acquire();
      const waiting = lock.use(() => 'held');
      const redis = await pause(proxy, one.client);
      const options = { ...redis.options };
      let attempts = 0;
      redis.on('connecting', () => attempts++);
      await sleep(PROBE_MS);
      await proxy.refuse(false);
      await eventually(async () => (await lease.renew()) === 'renewed');
      await lease.release();
      expect(await waiting).toBe('held');
      // A failed attempt would count towards maxRetriesPerRequest for the user's own commands.
      expect(attempts).toBe(1);
      expect(redis.options).toEqual(options);
    });

    for (const end of ['disconnect', 'close'])
      test(`${kind} is left alone after ${end}()`, tierOf(kind), async ({ expect }) => {
        await using proxy = await startProxy(await server());
        await using one = await open(proxy.port, { kind });
        const redis = await pause(proxy, one.client);
        if (end === 'close') await one.holdfast.close();
        else redis.disconnect();
        const { accepted } = proxy.stats;
        await proxy.refuse(false);
        await sleep(PROBE_MS);
        expect(proxy.stats.accepted).toBe(accepted);
      });
  }

  test('an instance that is created during the pause ends it', async ({ expect }) => {
    await using proxy = await startProxy(await server());
    await using one = await open(proxy.port);
    await one.holdfast.close();
    await using late = new Holdfast(await pause(proxy, one.client), { prefix: false, waitMs: 45_000 });
    await proxy.refuse(false);
    expect(await late.lock(fresh('late')).use(() => 'held')).toBe('held');
  });
});

const STRATEGIES: readonly [ClientName, string, (port: number) => object][] = [
  ['ioredis 6', 'retryStrategy', () => ({ retryStrategy: () => HOUR_MS })],
  ['ioredis 5', 'retryStrategy', () => ({ retryStrategy: () => HOUR_MS, enableOfflineQueue: false })],
  ['node-redis 6', 'reconnectStrategy', (port) => ({ socket: { host, port, reconnectStrategy: HOUR_MS } })],
];

/** Makes calls fail until there is a warning. */
async function warningsOf(holdfast: Holdfast): Promise<string[]> {
  const warnings = recorded(holdfast, 'warning');
  const messages = () =>
    warnings.filter(({ code }) => code === 'HOLDFAST_SLOW_RECONNECT').map(({ message }) => message);
  const fail = () => Promise.allSettled([holdfast.lock(fresh('slow')).acquire({ waitMs: 100 })]);
  await eventually(() => fail().then(() => messages().length > 0));
  await fail();
  return messages();
}

describe.concurrent("the user's own strategy is named, and causes no probe", () => {
  for (const [kind, option, optionsFor] of STRATEGIES)
    test.skipIf(!(kind in clients))(kind, tierOf(kind), async ({ expect }) => {
      await using proxy = await startProxy(await server());
      await using one = await open(proxy.port, {
        kind,
        client: optionsFor(proxy.port),
        commandTimeoutMs: 500,
      });
      await one.holdfast.lock(fresh('warm')).use(() => {}, { waitMs: 45_000 });
      await proxy.refuse();
      proxy.cut();
      expect(await warningsOf(one.holdfast)).toEqual([expect.stringContaining(`${option}: `)]);
      const { accepted } = proxy.stats;
      await proxy.refuse(false);
      await sleep(PROBE_MS);
      expect(proxy.stats.accepted).toBe(accepted);
    });

  test('ioredis 6 Cluster', { tags: ['extended'] }, async ({ expect, onTestFinished }) => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    const seeds = cluster.nodes.map((node) => ({ host, port: node.server.port }));
    const client = new Cluster(seeds, {
      clusterRetryStrategy: () => HOUR_MS,
      slotsRefreshTimeout: 30_000,
    }).on('error', () => {});
    onTestFinished(() => client.disconnect());
    await using holdfast = new Holdfast(client, { prefix: false, commandTimeoutMs: 500 });
    await client.ping();
    await Promise.all(cluster.nodes.map((node) => node.server.kill9()));
    expect(await warningsOf(holdfast)).toEqual([expect.stringContaining('clusterRetryStrategy: ')]);
  });
});
