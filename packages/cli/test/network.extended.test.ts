/** `holdfast run` on unreliable networks and servers. */

import { mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  eventually,
  type RedisProcess,
  startCluster,
  startProxy,
  startSentinel,
  startServer,
  type TcpProxy,
  temporaryFolder,
} from '../../testkit/src/index.ts';
import { replaceDeadConnections } from '../src/connect/liveness.ts';
import { servers as nodesOf } from '../src/connect/servers.ts';
import { connectSession } from '../src/connect/session.ts';
import { type Started, start } from './support/cli.ts';

const dir = temporaryFolder();
const urlOf = ({ port }: TcpProxy): string => `redis://127.0.0.1:${port}`;

/** Drops the next request, which leaves its connection half-open. New connections work. */
async function dropConnection(proxy: TcpProxy): Promise<void> {
  proxy.silence('both', 'drop');
  await eventually(() => proxy.stats.droppedUpBytes > 0);
  proxy.heal();
}

describe('a silently dead connection', () => {
  test.for([1, 3])('is replaced in time to keep the lease on %i server(s)', async (count) => {
    const servers = await Promise.all(Array.from({ length: count }, () => startServer()));
    const proxies = await Promise.all(servers.map((server) => startProxy(server)));
    onTestFinished(
      async () => void (await Promise.all([...proxies, ...servers].map((one) => one.shutdown()))),
    );
    const done = join(dir, `done-${proxies[0]?.port}`);
    const script = `echo started; while [ -d ${dir} ] && [ ! -e ${done} ]; do sleep 0.1; done`;
    const target = [count === 1 ? '--url' : '--quorum', proxies.map(urlOf).join()];
    const job = start('', [
      'run',
      'job',
      ...target,
      '--ttl',
      '15s',
      '--kill-after',
      '0s',
      '--shell',
      '--',
      script,
    ]);
    await eventually(() => job.text.stdout);
    const expiries = (): Promise<number[]> =>
      Promise.all(servers.map(async (server) => Number(await server.command('PEXPIRETIME', 'job'))));
    const before = Math.max(...(await expiries()));
    await Promise.all(proxies.map(dropConnection));
    await eventually(async () => (await expiries()).filter((at) => at > before + 1_000).length > count / 2);
    writeFileSync(done, '');
    expect((await job.ended).code).toBe(0);
  });

  async function expectRenewal(url: string): Promise<void> {
    await using session = await connectSession({ url });
    const lease = await session.holdfast.lock('job', { ttlMs: 60_000 }).acquire();
    // These clients discover their servers, which bypasses a proxy. A corked socket swallows writes just as
    // well.
    for (const { redis } of nodesOf(session.connections)) redis.stream?.cork();
    await eventually(async () => (await lease.renew()) === 'renewed');
    expect(await lease.release()).toBe('released');
  }

  test('is replaced in a Cluster', async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await expectRenewal(`redis-cluster://127.0.0.1:${cluster.ports[0]}`);
  });

  test('is replaced with Sentinel', async () => {
    await using group = await startSentinel();
    await expectRenewal(`redis-sentinel://127.0.0.1:${group.sentinelPorts[0]}/${group.masterName}`);
  });

  test('is not confused with a slow one', async () => {
    await using server = await startServer();
    await using proxy = await startProxy(server);
    const redis = new Redis(urlOf(proxy));
    using _ = { [Symbol.dispose]: () => redis.disconnect() };
    const id = await redis.client('ID');
    replaceDeadConnections(redis, 20);
    proxy.silence('down');
    const reply = redis.client('ID');
    await eventually(() => proxy.stats.accepted > 2, { what: 'two probes' });
    proxy.heal();
    expect([await reply, await redis.client('ID')]).toEqual([id, id]);
  });
});

type Fault = (server: RedisProcess) => Promise<() => Promise<unknown>>;

const FAULTS: Record<string, Fault> = {
  'an outage': async (server) => {
    await server.kill9();
    return () => server.start();
  },
  OOM: async (server) => {
    await server.command('CONFIG', 'SET', 'maxmemory', '1');
    return () => server.command('CONFIG', 'SET', 'maxmemory', '0');
  },
  MISCONF: async (server) => {
    const snapshot = join(server.dir, 'dump.rdb');
    mkdirSync(snapshot);
    await server.command('CONFIG', 'SET', 'save', '3600 1');
    await server.command('BGSAVE');
    await eventually(async () => String(await server.command('INFO')).includes('rdb_last_bgsave_status:err'));
    return () => {
      rmdirSync(snapshot);
      return server.command('SAVE');
    };
  },
};

describe('--wait forever', () => {
  const standby = (url: string): Started =>
    start(url, ['run', 'job', '--wait', 'forever', '--', 'echo', 'ran']);

  async function expectRecovery(job: Started, repair: () => Promise<unknown>): Promise<void> {
    await eventually(() => /still (trying|waiting)/.test(job.text.stderr), {
      withinMs: 30_000,
      what: 'a warning',
    });
    await repair();
    expect(await job.ended).toMatchObject({ code: 0, stdout: 'ran\n' });
  }

  test.for(Object.entries(FAULTS))('survives %s at start-up, with a warning', async ([, fault]) => {
    await using server = await startServer();
    const repair = await fault(server);
    await expectRecovery(standby(server.url), repair);
  });

  test.for(Object.entries(FAULTS).filter(([name]) => name !== 'OOM'))(
    'survives %s while queued, with a warning',
    async ([, fault]) => {
      await using server = await startServer();
      await server.command('SET', 'job', 'another holder', 'PX', 600_000);
      const job = standby(server.url);
      await eventually(() => server.command('ZCARD', 'holdfast:{job}:queue:'));
      const repair = await fault(server);
      await expectRecovery(job, async () => {
        await repair();
        // A restart loses the key, so the job may have the lock already.
        const release = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end";
        await server.command('EVAL', release, 1, 'job', 'another holder');
      });
    },
  );

  test('fails on a permanent error', async () => {
    await using server = await startServer({ aclLines: ['user app on >secret -@all'] });
    for (const password of ['wrong', 'secret'])
      expect((await standby(`redis://app:${password}@127.0.0.1:${server.port}`).ended).code).toBe(77);
  });
});
