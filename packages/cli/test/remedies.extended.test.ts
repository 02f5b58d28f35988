// @module-tag nightly
/** Applies each remedy of `doctor`, causes the fault that it is for, and checks the result and its cost. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Holdfast, type HoldfastOptions } from 'holdfast';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  canShiftClock,
  eventually,
  isInstalled,
  type RedisProcess,
  startCluster,
  startProxy,
  startReplica,
  startServer,
} from '../../testkit/src/index.ts';
import { run } from './support/cli.ts';
import { addressOf, instanceIn, NAMES, takeOver, urlOf } from './support/cluster.ts';
import { doctor } from './support/doctor.ts';

const SLOW = { timeout: 180_000 };

/** A program with default settings. */
function application(
  url: string,
  options: Partial<HoldfastOptions> = {},
): { redis: Redis; holdfast: Holdfast } {
  const redis = new Redis(url).on('error', () => {});
  const holdfast = new Holdfast(redis, { prefix: false, ...options });
  holdfast.on('warning', () => {});
  onTestFinished(async () => {
    redis.disconnect();
    await holdfast.close();
  });
  return { redis, holdfast };
}

function work(holdfast: Holdfast): Promise<string> {
  return holdfast.lock(NAMES[0]).use(() => 'done');
}

async function adviceOn(check: string, url: string): Promise<string> {
  return (await doctor(url)).checks[check]?.means ?? '';
}

/** Runs the commands that the advice quotes. */
async function follow(advice: string, server: RedisProcess): Promise<void> {
  const commands = [...advice.matchAll(/"(CONFIG .*?)"/g)];
  expect(commands).not.toEqual([]);
  for (const [, line = ''] of commands) await server.command(...line.split(' '));
}

async function info(server: RedisProcess): Promise<string> {
  return String(await server.command('INFO'));
}

describe('replicas', SLOW, () => {
  test('with one in a Cluster, lowering min-replicas-to-write keeps a failover working', async () => {
    await using cluster = await startCluster();
    expect(await adviceOn('replicas', urlOf(cluster))).toContain('do not set min-replicas-to-write');
    for (const { server } of cluster.nodes) await server.command('CONFIG', 'SET', 'min-replicas-to-write', 1);
    const advice = await adviceOn('replicas', urlOf(cluster));
    expect(advice).toContain('would refuse every write');
    const replica = cluster.node(3).server;
    await cluster.node(0).server.kill9();
    await takeOver(replica);
    await expect(replica.command('SET', 'cart{b}', 1)).rejects.toThrow('NOREPLICAS');
    await follow(advice, replica);
    expect(await replica.command('SET', 'cart{b}', 1)).toBe('OK');
    expect(await work(instanceIn(cluster, {}))).toBe('done');
  });

  test('with two in a Cluster, min-replicas-to-write 1 survives a failover', async () => {
    await using cluster = await startCluster({ replicasPerMaster: 2 });
    expect(await adviceOn('replicas', urlOf(cluster))).toContain('setting min-replicas-to-write to 1');
    for (const { server } of cluster.nodes) await server.command('CONFIG', 'SET', 'min-replicas-to-write', 1);
    await cluster.node(0).server.kill9();
    await takeOver(cluster.node(3).server);
    expect(await work(instanceIn(cluster, {}))).toBe('done');
    expect(await cluster.node(3).server.command('SET', 'cart{b}', 1)).toBe('OK');
  });

  test('minReplicas survives a failover with two, and is not advised with one', async () => {
    await using primary = await startServer();
    await using a = await startReplica(primary);
    await using b = await startReplica(primary);
    const lockOn = ({ url }: RedisProcess) => work(application(url, { minReplicas: 1 }).holdfast);
    expect(await adviceOn('replicas', primary.url)).toContain('setting minReplicas to 1');
    await application(primary.url, { minReplicas: 1 }).holdfast.lock('kept').acquire();
    await primary.kill9();
    expect([await a.command('EXISTS', 'kept'), await b.command('EXISTS', 'kept')]).toContain(1);
    await a.command('REPLICAOF', 'NO', 'ONE');
    await b.command('REPLICAOF', '127.0.0.1', a.port);
    expect(await lockOn(a)).toBe('done');

    expect(await adviceOn('replicas', a.url)).toContain('do not set minReplicas');
    await a.kill9();
    await b.command('REPLICAOF', 'NO', 'ONE');
    await expect(lockOn(b)).rejects.toThrow('minReplicas');
    expect(await work(application(b.url).holdfast)).toBe('done');
  });
});

describe('persistence', SLOW, () => {
  test.for(['one server', 'a quorum'])('on %s, locks and data survive a crash', async (kind) => {
    await using server = await startServer();
    await using other = await startServer();
    await server.command('SET', 'cart', 'full');
    const flags = kind === 'a quorum' ? ['--quorum', `${server.url},${other.url}`] : [];
    await follow((await doctor(server.url, ...flags)).checks.persistence?.means ?? '', server);
    await eventually(async () =>
      /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/.test(await info(server)),
    );
    const [, file = ''] = /config_file:(\S+)/.exec(await info(server)) ?? [];
    const lines = readFileSync(file, 'utf8')
      .split('\n')
      .filter((line) => /^(append|dir )/.test(line));
    await application(server.url).holdfast.lock('job').acquire();
    await server.kill9();
    await using restarted = await startServer({ lines });
    expect(await restarted.command('EXISTS', 'cart', 'job')).toBe(2);
  });

  test('turning on appendonly only in the file loses the snapshot, as doctor warns', async () => {
    await using server = await startServer();
    expect(await adviceOn('persistence', server.url)).toContain('restarts empty');
    await server.pipeline([['SET', 'cart', 'full'], ['SAVE']]);
    await server.kill9();
    for (const [setting, cart] of [
      ['no', 'full'],
      ['yes', null],
    ]) {
      await using restarted = await startServer({ lines: [`dir ${server.dir}`, `appendonly ${setting}`] });
      expect(await restarted.command('GET', 'cart')).toBe(cart);
    }
  });
});

test('noeviction keeps a lock but stops a cache, until maxmemory is raised', SLOW, async () => {
  await using server = await startServer({ lines: ['maxmemory 8mb', 'maxmemory-policy volatile-ttl'] });
  const { redis, holdfast } = application(server.url);
  const fill = async () => {
    for (let i = 0; i < 200; i++) await redis.set(`page:${i}`, 'x'.repeat(100_000), 'EX', 3_600);
  };
  expect(await adviceOn('memory', server.url)).toMatch(/noeviction.*cache, whose writes would then fail/);
  await holdfast.lock('evicted').acquire();
  await fill();
  expect(await redis.exists('evicted')).toBe(0);

  await server.pipeline([['FLUSHALL'], ['CONFIG', 'SET', 'maxmemory-policy', 'noeviction']]);
  const lease = await holdfast.lock('kept').acquire();
  await expect(fill()).rejects.toThrow('OOM');
  expect(await lease.renew()).toBe('renewed');
  expect(await redis.exists('kept')).toBe(1);

  expect(await adviceOn('memory', server.url)).toContain('raise maxmemory');
  await server.command('CONFIG', 'SET', 'maxmemory', '64mb');
  await fill();
  expect(await work(holdfast)).toBe('done');
});

describe('permissions', SLOW, () => {
  async function userOn(server: RedisProcess, denied: string): Promise<string> {
    await server.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '&*', '+@all', denied);
    return `redis://app:secret@${addressOf(server)}`;
  }

  test('adding the missing ones keeps the application working, unlike the whole rule', async () => {
    await using server = await startServer();
    const url = await userOn(server, '-@sortedset');
    const { redis, holdfast } = application(url);
    const { checks, missing, acl } = await doctor(url);
    expect(checks.rights?.means).toMatch(/add them .* if this user is only for Holdfast/);
    await server.command('ACL', 'SETUSER', 'app', ...missing);
    expect(await work(holdfast)).toBe('done');
    expect(await redis.incr('visits')).toBe(1);
    await server.command(...String(acl[0]).split(' '));
    expect(await work(holdfast)).toBe('done');
    await expect(redis.incr('visits')).rejects.toThrow('NOPERM');
  });

  test('+select moves a running client to its database only when it reconnects', async () => {
    await using server = await startServer();
    const url = await userOn(server, '-select');
    expect(await adviceOn('database', url)).toContain('first stop any such client');
    const { redis } = application(`${url}/3`);
    await redis.set('cart', 'full');
    await server.command('ACL', 'SETUSER', 'app', '+select');
    expect(await redis.get('cart')).toBe('full');
    await server.command('CLIENT', 'KILL', 'USER', 'app');
    expect(await redis.get('cart')).toBeNull();
  });
});

test('a common prefix excludes an old holder only if the key stays the same', SLOW, async () => {
  await using server = await startServer();
  const { holdfast } = application(server.url, { prefix: 'shop' });
  await holdfast.lock('order').use(() => {});
  await application(server.url).holdfast.lock('shop:order').acquire();
  expect(await adviceOn('names', server.url)).toContain('each key stays the same');
  expect(await holdfast.lock('order').tryAcquire()).toBeUndefined();
  expect(await holdfast.lock('shop:order').tryAcquire()).toBeDefined();
});

test('a TTL of several seconds keeps a lease on a slow link', SLOW, async () => {
  await using server = await startServer();
  await using proxy = await startProxy({ port: server.port });
  proxy.delay({ downMs: 60 });
  const url = `redis://127.0.0.1:${proxy.port}`;
  expect(await adviceOn('round trip', url)).toContain('several seconds');
  expect(await run(url, ['run', 'job', '--ttl', '5s', '--', 'sleep', '6'])).toMatchObject({ code: 0 });
});

test.runIf(canShiftClock())(
  'a clock that moves gradually keeps a lease, and a step ends it',
  SLOW,
  async () => {
    await using server = await startServer({ clockShift: true });
    expect(await adviceOn('clocks', server.url)).toContain('slew');
    const lease = await application(server.url).holdfast.lock('job').acquire();
    for (let i = 1; i <= 30; i++) {
      await server.shiftClock(i * 500);
      expect(await lease.renew()).toBe('renewed');
    }
    await server.shiftClock(30_000);
    expect(await server.command('EXISTS', 'job')).toBe(0);
  },
);

test.runIf(isInstalled('redis-cli'))(
  'a slot that was left migrating is named and repaired',
  { ...SLOW, tags: ['sample'] },
  async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    const holdfast = instanceIn(cluster, {});
    const lease = await holdfast.lock('held{b}').acquire();
    const { server } = cluster.node(0);
    const slot = Number(await server.command('CLUSTER', 'KEYSLOT', 'b'));
    await cluster.startMigration(slot, 1);
    const { code, checks } = await doctor(urlOf(cluster));
    expect(checks.slots?.found).toContain(`slot ${slot} is migrating from ${addressOf(server)}`);
    expect(code).toBe(1);
    const [, words = ''] = /"redis-cli (.*)"/.exec(checks.slots?.means ?? '') ?? [];
    await promisify(execFile)('redis-cli', words.split(' '));
    expect(await work(holdfast)).toBe('done');
    expect(await lease.release()).toBe('released');
    expect((await doctor(urlOf(cluster))).checks.slots).toBeUndefined();
  },
);
