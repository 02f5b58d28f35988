/** Verifies the table of tested servers and proxies in docs/stack/platforms.md. */
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import {
  hasTwemproxy,
  isInstalled,
  listServers,
  startCluster,
  startClusterProxy,
  startHaproxy,
  startKvrocks,
  startReplica,
  startServer,
  startTwemproxy,
} from '../../testkit/src/index.ts';
import { run } from './support/cli.ts';
import { doctor } from './support/doctor.ts';

type Guarded = (holdfast: Holdfast, work: () => Promise<void>) => Promise<unknown>;

const PRIMITIVES: Record<string, Guarded> = {
  lock: (holdfast, work) => holdfast.lock('lock').use(work),
  semaphore: (holdfast, work) => holdfast.semaphore('semaphore', { limit: 1 }).use(work),
  readWrite: (holdfast, work) => holdfast.readWrite('read-write').write.use(work),
};

/** Three clients increment a counter non-atomically under each primitive. Then the CLI runs a command. */
async function expectWorkingLocks({ url }: { url: string }): Promise<void> {
  const worker = async (): Promise<number[]> => {
    const redis = new Redis(url, { protocol: 2, enableReadyCheck: false, disableClientInfo: true });
    const holdfast = new Holdfast(redis, { prefix: false, waitMs: 60_000 });
    holdfast.on('warning', () => {});
    const written: number[] = [];
    try {
      for (const [name, guarded] of Object.entries(PRIMITIVES))
        for (let i = 0; i < 3; i++)
          await guarded(holdfast, async () => {
            const next = Number(await redis.get(`count:${name}`)) + 1;
            await redis.set(`count:${name}`, next);
            written.push(next);
          });
      return written;
    } finally {
      await holdfast.close();
      redis.disconnect();
    }
  };
  const written = (await Promise.all([worker(), worker(), worker()])).flat();
  expect(written.filter((count) => count === 9)).toHaveLength(3);
  expect(await run(url, ['run', 'job', '--at-least', '1m', '--', 'echo', 'ran'])).toMatchObject({
    code: 0,
    stdout: 'ran\n',
  });
  expect((await run(url, ['run', 'job', '--no-wait', '--', 'true'])).code).toBe(75);
}

const PASSED = { code: 0, checks: { server: { status: 'ok' }, locks: { status: 'ok' } } };

test.for((await listServers()).servers)('$label supports locks and passes doctor', async (binary) => {
  await using server = await startServer({ binary });
  await expectWorkingLocks(server);
  expect(await doctor(server.url)).toMatchObject(PASSED);
});

test.runIf(isInstalled('kvrocks'))('Kvrocks supports locks, and doctor warns about polling', async () => {
  await using server = await startKvrocks();
  await expectWorkingLocks(server);
  const report = await doctor(server.url);
  expect(report).toMatchObject({
    code: 0,
    checks: {
      locks: { found: expect.stringContaining('passed') },
      commands: { status: 'warn', found: 'unavailable: PUBSUB (in scripts)' },
    },
  });
  expect(report.checks.server?.found).toMatch(/^Kvrocks \d/);
  expect((await run(server.url, ['ls', '--names'])).stdout).toContain('job\n');
});

describe.runIf(isInstalled('haproxy'))('HAProxy', () => {
  test('supports locks and passes doctor with one master', async () => {
    await using server = await startServer();
    await using proxy = await startHaproxy(server);
    await expectWorkingLocks(proxy);
    expect(await doctor(proxy.url)).toMatchObject(PASSED);
  });

  test('fails doctor when it balances over two masters', async () => {
    await using a = await startServer();
    await using b = await startServer();
    await using proxy = await startHaproxy(a, b);
    expect(await doctor(proxy.url)).toMatchObject({
      code: 1,
      checks: { locks: { status: 'bad', found: expect.stringContaining('two holders') } },
    });
    expect([await a.command('KEYS', '*'), await b.command('KEYS', '*')]).toEqual([[], []]);
  });

  test('run --wait forever reconnects when it has reached a replica', async () => {
    await using master = await startServer();
    await using replica = await startReplica(master);
    // The readiness check takes the master's turn.
    await using proxy = await startHaproxy(master, replica, master, master);
    expect((await run(proxy.url, ['run', 'job', '--wait', 'forever', '--', 'true'])).code).toBe(0);
    expect(await replica.command('INFO', 'errorstats')).toContain('READONLY');
  });

  test('fails doctor when it balances over a master and its replica', async () => {
    await using master = await startServer();
    await using replica = await startReplica(master);
    await using proxy = await startHaproxy(master, replica);
    expect(await doctor(proxy.url)).toMatchObject({ code: 1, checks: { locks: { status: 'bad' } } });
  });
});

describe('a Cluster', () => {
  test('supports locks behind a proxy, and doctor reads its clock in a script', async () => {
    await using cluster = await startCluster({ masters: 3, replicasPerMaster: 0 });
    await using proxy = await startClusterProxy(cluster);
    const url = `redis://127.0.0.1:${proxy.port}`;
    await expectWorkingLocks({ url });
    expect(await doctor(url)).toMatchObject({
      code: 0,
      checks: {
        proxy: { status: 'note' },
        clocks: { status: 'ok' },
        locks: { found: expect.stringContaining('passed') },
        commands: { status: 'warn', found: 'unavailable: SUBSCRIBE' },
      },
    });
    expect((await doctor(cluster.node(0).server.url)).checks.locks).toMatchObject({
      status: 'bad',
      means: expect.stringContaining('redis-cluster://'),
    });
  });

  test('that has no TIME at all fails doctor behind a proxy too', async () => {
    await using cluster = await startCluster({
      masters: 1,
      replicasPerMaster: 0,
      server: { lines: ['rename-command TIME ""'] },
    });
    await using proxy = await startClusterProxy(cluster);
    expect((await doctor(`redis://127.0.0.1:${proxy.port}`)).checks).toMatchObject({
      locks: { status: 'bad' },
      commands: { status: 'bad', found: expect.stringContaining('TIME') },
    });
  });
});

describe.runIf(hasTwemproxy())('twemproxy', () => {
  test('supports locks over two shards, and doctor warns about polling', async () => {
    await using a = await startServer();
    await using b = await startServer();
    await using proxy = await startTwemproxy([a, b]);
    const url = `redis://127.0.0.1:${proxy.port}`;
    await expectWorkingLocks({ url });
    expect(await doctor(url)).toMatchObject({
      code: 0,
      checks: {
        server: { found: a.binary.label },
        locks: { found: expect.stringContaining('passed') },
        commands: { status: 'warn', found: 'unavailable: SUBSCRIBE' },
      },
    });
  });

  test('supports show and release, and explains why scanning is impossible', async () => {
    await using server = await startServer();
    await using proxy = await startTwemproxy([server]);
    const url = `redis://127.0.0.1:${proxy.port}`;
    await server.command('SET', 'stuck', 'another holder');
    expect((await run(url, ['show', 'stuck'])).stdout).toContain('held by another library');
    expect((await run(url, ['release', 'stuck', '--force'])).code).toBe(0);
    for (const args of [['ls'], ['top', '--once'], ['audit'], ['ui', '--port', '0']])
      expect(await run(url, args)).toMatchObject({ code: 69, stderr: expect.stringContaining('SCAN') });
  });
});
