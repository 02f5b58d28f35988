/**
 * A client's graceful close waits for its queue, so `holdfast.close()` must leave nothing in it. A client that
 * stays open still has to deliver the releases.
 */
import type { EventEmitter } from 'node:events';
import { createClientPool } from 'redis';
import { createClientPool as createClientPool5 } from 'redis5';
import { describe, expect, test } from 'vitest';
import {
  type ClusterNode,
  connectResp,
  eventually,
  freePort,
  type RedisProcess,
  startCluster,
  startProxy,
  startServer,
  startServers,
  type TcpProxy,
} from '../../../../testkit/src/index.ts';
import { fromNodeRedisPool } from '../../../src/clients/node-redis/node-redis.ts';
import { fromIoredis, fromNodeRedis, Holdfast } from '../../../src/index.ts';
import { clients, clusters, type Made } from '../../suites/clients.ts';
import { ON_SHARD } from '../support/cluster.ts';

type Closable = { close?(): Promise<unknown>; quit(): Promise<unknown> };
type OpenCluster = (ports: readonly number[]) => Promise<Made>;
type NodeCluster = { masters: { client: { isReady: boolean } }[] };

async function pool(create: typeof createClientPool, port: number): Promise<Made> {
  const client = create({ socket: { host: '127.0.0.1', port } }, { acquireTimeout: 600_000 });
  await client.on('error', () => {}).connect();
  return { client, end: async () => client.destroy() };
}

/** A command of the turn in which the connection breaks still reaches the client's own queue. */
async function noticed(client: object, outage: () => Promise<unknown>): Promise<void> {
  await outage();
  await new Promise((resolve) => (client as EventEmitter).on('error', resolve).on('node-error', resolve));
  // The other connections are read in this turn or the next, and closed at its end.
  for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate);
}

const CLUSTERS = ['node-redis 5 createCluster', 'node-redis 6 createCluster'];
const FOREVER = { maxRetriesPerRequest: null };
const OPEN: Record<string, (port: number) => Promise<Made>> = {
  'node-redis 5': (port) => clients['node-redis 5']({ port }),
  'node-redis 6': (port) => clients['node-redis 6']({ port }),
  'a pool of node-redis 5': (port) => pool(createClientPool5 as never, port),
  'a pool of node-redis 6': (port) => pool(createClientPool, port),
  'ioredis 5': (port) => clients['ioredis 5']({ port }, FOREVER),
  'ioredis 6': (port) => clients['ioredis 6']({ port }, FOREVER),
  iovalkey: (port) => clients.iovalkey({ port }, FOREVER),
};

/** Closes an instance that has a lease, a failed call and calls in flight, and then its clients. */
async function closeInOutage(client: object | object[], outage: () => Promise<unknown>): Promise<string> {
  const holdfast = new Holdfast(client, {
    prefix: false,
    commandTimeoutMs: 1_000,
    waitMs: 60_000,
    ttlMs: 60_000,
  });
  holdfast.on('warning', () => {});
  // Nothing may be sent while the connections break: neither a renewal nor a first call's background work.
  await holdfast.lock('held').acquire({ renew: false });
  for (let roundTrip = 0; roundTrip < 3; roundTrip++) await holdfast.inspect('held');
  await noticed([client].flat()[0] as object, outage);
  await Promise.allSettled([holdfast.lock('failed').tryAcquire()]);
  const calls = Promise.allSettled([holdfast.lock('waiting').acquire(), holdfast.inspect('held')]);
  await holdfast.close();
  await calls;
  let state = 'open';
  const closing = ([client].flat() as Closable[]).map((one) => one.close?.() ?? one.quit());
  void Promise.all(closing).then(() => (state = 'closed'));
  await eventually(() => state === 'closed');
  return state;
}

/** Closes an instance with a lease while `proxy` is cut off, and waits until the lock is free again. */
async function releaseAfterOutage(client: object, proxy: TcpProxy, server: RedisProcess): Promise<unknown> {
  const holdfast = new Holdfast(client, { prefix: false, ttlMs: 600_000, commandTimeoutMs: 1_000 });
  holdfast.on('warning', () => {});
  await holdfast.lock('held').acquire({ waitMs: 60_000 });
  await noticed(client, async () => {
    await proxy.refuse();
    proxy.cut();
  });
  await holdfast.close();
  const during = await server.command('EXISTS', 'held');
  await proxy.refuse(false);
  await eventually(async () => (await server.command('EXISTS', 'held')) === 0);
  return during;
}

describe.concurrent('after holdfast.close() in an outage', () => {
  test.each(Object.entries(OPEN))('%s closes', async (_, open) => {
    await using server = await startServer();
    const { client } = await open(server.port);
    expect(await closeInOutage(client, () => server.kill9())).toBe('closed');
  });

  test.each([1, 3])('the clients of a quorum close with %i nodes down', async (down) => {
    const servers = await startServers(3, {});
    // Unlike servers, proxies can all fail in the same turn.
    const proxies = await Promise.all(servers.map((server) => startProxy(server)));
    const outage = async () => {
      await Promise.all(proxies.slice(0, down).map((proxy) => proxy.refuse()));
      for (const proxy of proxies.slice(0, down)) proxy.cut();
    };
    try {
      const made = await Promise.all(proxies.map(({ port }) => clients['node-redis 6']({ port })));
      const all = made.map(({ client }) => client);
      expect(await closeInOutage(all, outage)).toBe('closed');
    } finally {
      await Promise.all([...proxies, ...servers].map((one) => one.shutdown()));
    }
  });

  test.each(CLUSTERS)('%s closes', { tags: ['extended'] }, async (kind) => {
    await using cluster = await startCluster();
    const made = await clusters[kind]?.(cluster.ports);
    expect(await closeInOutage(made?.client as object, () => cluster.shutdown())).toBe('closed');
  });

  test.each(['node-redis 5', 'node-redis 6', 'ioredis 6'])(
    "%s still sends the user's commands",
    async (kind) => {
      await using server = await startServer();
      const made = await clients[kind as 'ioredis 6'](server, {
        ...FOREVER,
        commandOptions: { timeout: 60_000 },
      });
      const redis = made.client as { incr(key: string): Promise<number> };
      const holdfast = new Holdfast(redis, { prefix: false, commandTimeoutMs: 100 });
      await server.kill9();
      const own: Promise<number>[] = [];
      for (const name of ['a', 'b', 'c']) {
        await expect(holdfast.lock(name).tryAcquire()).rejects.toThrow();
        own.push(redis.incr('count'));
      }
      await holdfast.close();
      own.push(redis.incr('count'));
      await server.start();
      expect(await Promise.all(own)).toEqual([1, 2, 3, 4]);
      await made.end();
    },
  );

  test.each(Object.entries(OPEN))('%s delivers the release when it reconnects', async (_, open) => {
    await using server = await startServer();
    await using proxy = await startProxy(server);
    const { client, end } = await open(proxy.port);
    expect(await releaseAfterOutage(client, proxy, server).finally(end)).toBe(1);
  });

  test.each(CLUSTERS)(
    '%s delivers the release when its node returns',
    { tags: ['extended'] },
    async (kind) => {
      await using cluster = await startCluster();
      const { client, end } = await (clusters[kind] as OpenCluster)(cluster.ports);
      const [name, { server }] = [ON_SHARD[0], cluster.nodes[0] as ClusterNode];
      const admin = await connectResp(server); // ends with its server
      const holdfast = new Holdfast(client, { prefix: false, ttlMs: 600_000, commandTimeoutMs: 1_000 });
      holdfast.on('warning', () => {});
      await holdfast.lock(name).acquire({ waitMs: 60_000 });
      await admin.command('CONFIG', 'SET', 'port', await freePort());
      await admin.command('CLIENT', 'KILL', 'TYPE', 'normal');
      await eventually(() => (client as NodeCluster).masters.some((node) => !node.client.isReady));
      await holdfast.close();
      expect(await admin.command('EXISTS', name)).toBe(1);
      await admin.command('CONFIG', 'SET', 'port', server.port);
      await eventually(async () => (await admin.command('EXISTS', name)) === 0).finally(end);
    },
  );
});

describe.concurrent('a command that waits for its client', () => {
  const PING = { name: 'PING', keys: [] };

  test('fails when node-redis gives up reconnecting', async () => {
    await using server = await startServer();
    let givesUp = false;
    const socket = { host: '127.0.0.1', port: server.port, reconnectStrategy: () => (givesUp ? false : 20) };
    const { client } = await clients['node-redis 5'](server, { socket });
    await noticed(client, () => server.kill9());
    const reply = fromNodeRedis(client as never).send(PING);
    givesUp = true;
    await expect(reply).rejects.toThrow('closed');
  });

  test.each([
    ['node-redis 6', fromNodeRedis, { disableOfflineQueue: true }],
    ['ioredis 6', fromIoredis, { enableOfflineQueue: false }],
  ] as const)('fails at once if %s has no offline queue', async (kind, adapt, options) => {
    await using server = await startServer();
    const { client, end } = await clients[kind](server, options);
    await noticed(client, () => server.kill9());
    await expect(
      adapt(client as never)
        .send(PING)
        .finally(end),
    ).rejects.toThrow(/offline/i);
  });

  test('does not overflow the stack of a pool with many queued tasks', async () => {
    await using server = await startServer();
    const client = createClientPool({ url: server.url }, { maximum: 1, acquireTimeout: 600_000 });
    await client.on('error', () => {}).connect();
    const busy = client.blPop('never', 0).catch(() => {});
    await eventually(async () =>
      String(await server.command('INFO', 'clients')).includes('blocked_clients:1'),
    );
    const adapter = fromNodeRedisPool(client as never);
    const replies = Promise.all(Array.from({ length: 8_000 }, () => adapter.send(PING)));
    await server.command('CLIENT', 'KILL', 'TYPE', 'normal');
    await busy;
    expect(new Set(await replies.finally(() => client.destroy()))).toEqual(new Set(['PONG']));
  });

  test('learns why the handshake of ioredis fails', async () => {
    await using server = await startServer({ password: 'right' });
    const { client, end } = await clients['ioredis 5']({ port: server.port, password: 'wrong' });
    await expect(
      fromIoredis(client as never)
        .send(PING)
        .finally(end),
    ).rejects.toThrow('WRONGPASS');
  });

  test("is not overtaken by one from the user's listener for `ready`", async () => {
    await using server = await startServer();
    const { client, end } = await clients['node-redis 6'](server);
    const count = () => fromNodeRedis(client as never).send({ name: 'INCR', keys: ['count'] });
    const second = new Promise((resolve) => (client as EventEmitter).on('ready', () => resolve(count())));
    await noticed(client, () => server.kill9());
    const first = count();
    await server.start();
    expect(await Promise.all([first, second]).finally(end)).toEqual([1, 2]);
  });
});
