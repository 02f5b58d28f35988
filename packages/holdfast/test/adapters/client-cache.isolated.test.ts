/**
 * Holdfast reaches a client-side cache through undocumented members of the client. If one changed, nothing
 * would throw, but a holder could read stale data. `latest.yml` runs this file with the latest clients.
 */
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import * as redis6 from 'redis';
import * as redis5 from 'redis5';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  eventually,
  installPackages,
  type RedisProcess,
  startCluster,
  startSentinel,
  startServer,
  startServers,
} from '../../../testkit/src/index.ts';
import { recogniseClient } from '../../src/clients/index.ts';
import { Holdfast } from '../../src/index.ts';
import { clients } from '../suites/clients.ts';
import { glide } from '../suites/glide.ts';
import { extendedUnless, NIGHTLY } from '../suites/tiers.ts';
import { PATIENT } from '../suites/timeouts.ts';

type Library = typeof redis6;
type Reader = ReturnType<Library['createClient']>;

interface Deployment {
  /** The server that has the data. */
  readonly server: RedisProcess;
  /** The clients for Holdfast. The first one also reads the data. */
  create(redis: Library, options: object): object[];
  shutdown(): Promise<unknown>;
}

const DEPLOYMENTS: Record<string, () => Promise<Deployment>> = {
  async pool() {
    const server = await startServer();
    return {
      server,
      create: (redis, options) => [redis.createClientPool({ url: server.url, ...options }, options)],
      shutdown: () => server.shutdown(),
    };
  },
  async quorum() {
    const servers = await startServers(3, {});
    return {
      server: servers[0] as RedisProcess,
      create: (redis, options) => servers.map(({ url }) => redis.createClient({ url, ...options })),
      shutdown: () => Promise.all(servers.map((one) => one.shutdown())),
    };
  },
  async Cluster() {
    const cluster = await startCluster({ masters: 1, replicasPerMaster: 0 });
    const { server } = await cluster.nodeForSlot(0);
    // A node without peers does not know its own address.
    await server.command('CONFIG', 'SET', 'cluster-announce-ip', '127.0.0.1');
    return {
      server,
      create: (redis, options) => [redis.createCluster({ rootNodes: [{ url: server.url }], ...options })],
      shutdown: () => cluster.shutdown(),
    };
  },
  async Sentinel() {
    const group = await startSentinel({ replicas: 0, sentinels: 1 });
    const sentinelRootNodes = group.sentinels.map(({ port }) => ({ host: '127.0.0.1', port }));
    return {
      server: group.master,
      create: (redis, options) => [
        redis.createSentinel({ name: group.masterName, sentinelRootNodes, ...options }),
      ],
      shutdown: () => group.shutdown(),
    };
  },
};

const VERSIONS: Record<string, () => Promise<Library>> = {
  '6': async () => redis6,
  '5': async () => redis5 as unknown as Library,
  '6.3': async () => createRequire(`${await installPackages({ redis: '6.3.0' })}/`)('redis'),
};

const KEYS = ['Zoe', 'Zoë', '口座🔒', '\ud800', '', Buffer.from('Chloë'), Buffer.from([0xff, 0, 0xc3])];

/** The codes of the warnings about caches during a few calls. */
describe.each(Object.entries(DEPLOYMENTS))('%s', (kind, start) => {
  let deployment: Deployment;
  beforeAll(async () => {
    deployment = await start();
  });
  afterAll(() => deployment.shutdown());

  async function connect(redis: Library, keyPrefix?: string) {
    const options = { RESP: 3, clientSideCache: { ttl: 0, maxEntries: 0 }, keyPrefix };
    const all = deployment.create(redis, options) as [Reader, ...Reader[]];
    await Promise.all(all.map((one) => one.on('error', () => {}).connect()));
    const holdfast = new Holdfast(all, { prefix: false, ...PATIENT });
    onTestFinished(async () => {
      await holdfast.close();
      await Promise.all(all.map((one) => one.destroy()));
    });
    return { holdfast, client: all[0] };
  }

  /** Reads every key, and returns how many of those reads have reached the server. */
  async function uncachedReads(client: Reader): Promise<number> {
    await deployment.server.command('CONFIG', 'RESETSTAT');
    // Holdfast never sends STRLEN.
    await Promise.all(KEYS.map((key) => client.strLen(key)));
    const stats = String(await deployment.server.command('INFO', 'commandstats'));
    return Number(/cmdstat_strlen:calls=(\d+)/.exec(stats)?.[1] ?? 0);
  }

  for (const [version, load] of Object.entries(VERSIONS)) {
    const tier = version === '6.3' ? NIGHTLY : extendedUnless(version === '6' && kind === 'pool');

    describe(`of node-redis ${version}`, tier, () => {
      test.each([undefined, 'café:'])(
        'a holder reads every key anew, with keyPrefix %s',
        async (keyPrefix) => {
          const { holdfast, client } = await connect(await load(), keyPrefix);
          expect([await uncachedReads(client), await uncachedReads(client)]).toEqual([KEYS.length, 0]);
          expect(await holdfast.lock('account').use(() => uncachedReads(client))).toBe(KEYS.length);
          expect(client.clientSideCache?.stats().hitCount).toBe(KEYS.length);
        },
      );

      test('a read that is in flight while the cache is emptied is not cached', async () => {
        const { client } = await connect(await load());
        for (const key of KEYS) {
          deployment.server.stop();
          const read = client.strLen(key);
          await eventually(() => client.clientSideCache?.size() === 1);
          recogniseClient(client).cache?.invalidate();
          deployment.server.cont();
          await read;
          expect(client.clientSideCache?.size()).toBe(0);
        }
      });

      if (version !== '5')
        test('the lock has the same keyPrefix as the data', async () => {
          const { holdfast, client } = await connect(await load(), 'café:');
          await using lease = await holdfast.lock('Zoë').acquire();
          await eventually(async () => (await deployment.server.command('EXISTS', 'café:Zoë')) === 1);
          expect(await client.exists(lease.name)).toBe(1);
        });
    });
  }
});

describe.each(['6', '5'])('the connections of node-redis %s', (version) => {
  const redis = version === '6' ? redis6 : (redis5 as unknown as Library);
  const OPTIONS = [
    { options: { RESP: 3, clientSideCache: { ttl: 0, maxEntries: 0 } }, outcome: 'ERR_HOLDFAST_CLIENT' },
    { options: { RESP: 3 }, outcome: 'ran' },
  ] as const;

  /** Makes each call the first of a new instance, and checks that it leaves its lock free. */
  async function outcomesWith(...all: object[]): Promise<Set<unknown>> {
    await Promise.all(all.map((one) => (one as Reader).on('error', () => {}).connect()));
    onTestFinished(async () => void (await Promise.all(all.map((one) => (one as Reader).destroy()))));
    const work = () => 'ran';
    const calls: ((holdfast: Holdfast) => Promise<unknown>)[] = [
      (one) => one.lock('price').use(work),
      (one) => one.lock('price', { waitMs: Infinity }).use(work),
      (one) => one.semaphore('seats', { limit: 1 }).use(work),
      (one) => one.all(['price', 'stock']).use(work),
    ];
    const outcomes = new Set<unknown>();
    for (const call of calls) {
      await using holdfast = new Holdfast(all, { ...PATIENT, prefix: 'lock' });
      outcomes.add(await call(holdfast).catch((error) => error.code));
      await eventually(async () => (await holdfast.inspect('price')).state === 'free');
    }
    return outcomes;
  }

  test.each(OPTIONS)(
    'in a pool with $options: $outcome',
    extendedUnless(version === '6'),
    async ({ options, outcome }) => {
      const servers = await startServers(3, {});
      onTestFinished(async () => void (await Promise.all(servers.map((one) => one.shutdown()))));
      const pools = () => servers.map(({ url }) => redis.createClient({ url, ...options }).createPool());
      expect(await outcomesWith(...pools().slice(0, 1))).toEqual(new Set([outcome]));
      expect(await outcomesWith(...pools())).toEqual(new Set([outcome]));
    },
  );

  test.each(OPTIONS)(
    'in a Sentinel client with $options: $outcome',
    { tags: ['extended'] },
    async ({ options, outcome }) => {
      const deployment = await (DEPLOYMENTS.Sentinel as () => Promise<Deployment>)();
      onTestFinished(async () => void (await deployment.shutdown()));
      const all = deployment.create(redis, { RESP: 3, nodeClientOptions: options });
      expect(await outcomesWith(...all)).toEqual(new Set([outcome]));
    },
  );
});

const NODE_REDIS_CACHE = () => ({ RESP: 3, clientSideCache: { ttl: 0, maxEntries: 0 } });
const GLIDE_CACHE = () => ({
  requestTimeout: 60_000,
  clientSideCache: glide?.ClientSideCache.create(1024, 0, { serverAssisted: true }),
});
const PLAIN_CLIENTS = [
  ['node-redis 6', NODE_REDIS_CACHE],
  ['node-redis 5', NODE_REDIS_CACHE],
  ['GLIDE', GLIDE_CACHE],
] as const;

/** Renews the ticket of the only waiter, since one that has not just joined gets an offer instead of a grant. */
const JOIN_NOW = `
  local queue, time = redis.call('keys', '*queue*')[1], redis.call('time')
  local entry = redis.call('zrange', queue, 0, 0)[1]
  return redis.call('zadd', queue, string.format('%.0f', time[1] * 1000000 + time[2]), entry)`;

test.for(PLAIN_CLIENTS.filter(([kind]) => kind in clients))(
  '%s uses a grant only after a reply on the connection that gets the invalidations',
  { tags: ['extended'] },
  async ([kind, options]) => {
    await using server = await startServer();
    const [cached, other] = [
      await clients[kind]({ port: server.port }, options()),
      await clients['ioredis 6']({ port: server.port }),
    ];
    onTestFinished(() => cached.end().then(other.end));
    // A longer lease would come as an offer, which every client confirms.
    await using waiter = new Holdfast(cached.client, { prefix: false, ...PATIENT, ttlMs: 10_000 });
    await using holder = new Holdfast(other.client, { prefix: false, ...PATIENT });
    const read = () => (cached.client as Reader).get('Zoë');
    const info = async () => String(await server.command('INFO', 'all'));
    await server.command('SET', 'Zoë', 'old');
    await read();
    const lease = await holder.lock('account').acquire();
    let isBlocked = true;
    const next = waiter.lock('account').use(async () => ({ isBlocked, value: await read() }));
    await eventually(async () => /cmdstat_pubsub/.test(await info()));
    const blocked = recogniseClient(cached.client).send({ name: 'BLPOP', keys: ['list'], tail: ['0'] });
    await eventually(async () => /blocked_clients:1/.test(await info()));
    await server.command('SET', 'Zoë', 'né');
    await server.command('EVAL', JOIN_NOW, 0);
    await lease.release();
    // Time for the message of the grant to arrive, which must not be enough.
    await sleep(200);
    isBlocked = false;
    await Promise.all([blocked, server.command('LPUSH', 'list', 'go')]);
    expect(await next).toEqual({ isBlocked: false, value: 'né' });
  },
);
