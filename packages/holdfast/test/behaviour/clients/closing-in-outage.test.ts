/** A client's graceful close waits for its queue, so `holdfast.close()` must leave nothing in it. */
import { createRequire } from 'node:module';
import { createClientPool } from 'redis';
import { describe, expect, test } from 'vitest';
import {
  eventually,
  installPackages,
  startCluster,
  startServer,
  startServers,
} from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { clients, clusters } from '../../suites/clients.ts';

type Closable = { close?(): Promise<unknown>; quit(): Promise<unknown> };

async function pool(port: number) {
  // A pool that grows during the outage waits for its new connection, which nobody can withdraw.
  const options = { minimum: 2, maximum: 2, acquireTimeout: 600_000 };
  const client = createClientPool({ socket: { host: '127.0.0.1', port } }, options);
  await client.on('error', () => {}).connect();
  return { client };
}

const FOREVER = { maxRetriesPerRequest: null };
const OPEN: Record<string, (port: number) => Promise<{ client: object }>> = {
  'node-redis 6': (port) => clients['node-redis 6']({ port }),
  'a pool of node-redis 6': pool,
  'ioredis 5': (port) => clients['ioredis 5']({ port }, FOREVER),
  'ioredis 6': (port) => clients['ioredis 6']({ port }, FOREVER),
  iovalkey: (port) => clients.iovalkey({ port }, FOREVER),
};

/** Closes an instance that has a lease, a failed call and calls in flight, and then its clients. */
async function closeInOutage(client: object | object[], outage: () => Promise<unknown>): Promise<string> {
  const holdfast = new Holdfast(client, { commandTimeoutMs: 300, waitMs: 60_000, ttlMs: 60_000 });
  holdfast.on('warning', () => {});
  await holdfast.lock('held').acquire();
  await outage();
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

/** Before node-redis 6.2, removing queued commands from the front corrupts the queue. */
async function echoAfterAbort({ createClient }: typeof import('redis')): Promise<unknown> {
  await using server = await startServer();
  const redis = createClient({ url: server.url, commandOptions: { timeout: 60_000 } });
  await redis.on('error', () => {}).connect();
  try {
    const instances = [1, 2].map(() => new Holdfast(redis, { commandTimeoutMs: 100 }));
    await server.kill9();
    for (const one of instances) await expect(one.lock('a').tryAcquire()).rejects.toThrow();
    const abort = new AbortController();
    const aborted = redis.sendCommand(['PING'], { abortSignal: abort.signal });
    for (const one of instances) await one.close();
    abort.abort();
    await expect(aborted).rejects.toThrow('aborted');
    let reply: unknown;
    void redis
      .echo('mine')
      .catch(String)
      .then((value) => (reply = value));
    await server.start();
    await eventually(() => reply !== undefined);
    return reply;
  } finally {
    redis.destroy();
  }
}

describe.concurrent('after holdfast.close() in an outage', () => {
  test.each(Object.entries(OPEN))('%s closes', async (_, open) => {
    await using server = await startServer();
    const { client } = await open(server.port);
    expect(await closeInOutage(client, () => server.kill9())).toBe('closed');
  });

  test.each([1, 3])('the clients of a quorum close with %i nodes down', async (down) => {
    const servers = await startServers(3, {});
    const kill = (count: number) => Promise.all(servers.slice(0, count).map((one) => one.shutdown()));
    try {
      const made = await Promise.all(servers.map(({ port }) => clients['node-redis 6']({ port })));
      expect(
        await closeInOutage(
          made.map(({ client }) => client),
          () => kill(down),
        ),
      ).toBe('closed');
    } finally {
      await kill(3);
    }
  });

  test('a Cluster client of node-redis 6 closes', { tags: ['extended'] }, async () => {
    await using cluster = await startCluster();
    const made = await clusters['node-redis 6 createCluster']?.(cluster.ports);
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
      const holdfast = new Holdfast(redis, { commandTimeoutMs: 100 });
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

  test.each(['redis5', 'redis'])("%s stays usable after the user's own abort", async (name) => {
    expect(await echoAfterAbort(await import(name))).toBe('mine');
  });

  test.each(['6.1.0', '6.2.0'])(
    "node-redis %s stays usable after the user's own abort",
    { tags: ['nightly'], timeout: 400_000 },
    async (version) => {
      const require = createRequire(`${await installPackages({ redis: version })}/`);
      expect(await echoAfterAbort(require('redis'))).toBe('mine');
    },
  );
});
