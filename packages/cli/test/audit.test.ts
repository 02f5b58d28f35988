/** `holdfast audit` against locks from real libraries and common hand-written patterns. */
import { randomBytes, randomUUID } from 'node:crypto';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { Mutex, Semaphore } from 'redis-semaphore';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { RedisPy } from '../../holdfast/test/behaviour/support/redis-py.ts';
import { eventually, type RedisProcess, startServer } from '../../testkit/src/index.ts';
import type { Finding } from '../src/audit/finding.ts';
import { fillCache } from './support/cache.ts';
import { run } from './support/cli.ts';
import { redlockOn } from './support/redlock.ts';

let server: RedisProcess;
let redis: Redis;

beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
});
afterAll(async () => {
  redis?.disconnect();
  await server?.shutdown();
});
beforeEach(async () => {
  await redis.flushall();
});

async function audit(...args: string[]): Promise<{
  code: number | null;
  findings: Finding[];
  locks: Record<string, number>;
  looked: number;
  hidden: number;
  complete: boolean;
}> {
  const { code, stdout, stderr } = await run(server.url, ['audit', '--json', ...args]);
  expect(stderr).toBe('');
  return { code, ...JSON.parse(stdout) };
}

const summarize = (findings: readonly Finding[]) =>
  findings.map(({ key, problem, sure }) => `${key}: ${problem}, ${sure}`).sort();

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

interface Row {
  readonly title: string;
  fill(): Promise<unknown>;
  /** `problem, sure`; none = it must not be flagged. */
  readonly flagged: readonly string[];
  readonly never?: true;
}

let cleanups: (() => Promise<unknown>)[] = [];
const onCleanup = (end: () => Promise<unknown>) => cleanups.push(end);
afterEach(async () => {
  for (const end of cleanups) await end().catch(() => {});
  cleanups = [];
});

const TABLE: readonly Row[] = [
  {
    title: 'redlock: 10 s TTL',
    fill: () => redlockOn(redis).acquire(['locks:account:1'], 10_000),
    flagged: [],
  },
  {
    title: 'redlock: three-day TTL',
    fill: () => redlockOn(redis).acquire(['lock:deploy'], 3 * DAY),
    flagged: ['long expiry, likely'],
  },
  {
    title: 'redlock: TTL removed with PERSIST',
    fill: async () => {
      await redlockOn(redis).acquire(['lock:deploy'], 60_000);
      await redis.persist('lock:deploy');
    },
    flagged: ['no expiry, likely'],
    never: true,
  },
  {
    title: 'redis-semaphore: Mutex',
    fill: async () => {
      const mutex = new Mutex(redis, 'orders', { lockTimeout: 10_000, onLockLost: () => {} });
      await mutex.acquire();
      onCleanup(() => mutex.release());
    },
    flagged: [],
  },
  {
    title: 'redis-semaphore: Semaphore',
    fill: async () => {
      const semaphore = new Semaphore(redis, 'api', 3, { lockTimeout: 10_000, onLockLost: () => {} });
      await semaphore.acquire();
      onCleanup(() => semaphore.release());
    },
    flagged: [],
  },
  {
    title: 'Holdfast: a lock, a semaphore, a read-write lock with three readers, a waiter',
    fill: async () => {
      const holdfast = new Holdfast(redis, { prefix: false });
      await holdfast.lock('mine:lock', { ttlMs: DAY }).acquire();
      await holdfast.semaphore('mine:semaphore', { limit: 3 }).acquire();
      for (let i = 0; i < 3; i++) await holdfast.readWrite('mine:rw-lock').read.acquire();
      holdfast
        .lock('mine:lock')
        .acquire()
        .catch(() => {});
      onCleanup(() => holdfast.close());
    },
    flagged: [],
  },
  {
    title: "Holdfast: idle semaphores with an operator's limit, a removed one, or a version",
    fill: async () => {
      const holdfast = new Holdfast(redis, { prefix: false });
      onCleanup(() => holdfast.close());
      const used = async (name: string, options: object) => {
        const semaphore = holdfast.semaphore(`lock:${name}`, { limit: 3, ...options });
        await semaphore.use(() => {});
        return semaphore;
      };
      for (const [i, options] of [{}, { slots: true }, { limitVersion: 7 }].entries()) {
        await used(`idle:${i}`, options);
        await (await used(`capped:${i}`, options)).setLimit(2);
        const removed = await used(`removed:${i}`, options);
        await removed.setLimit(2);
        await removed.removeLimit();
      }
      await holdfast.semaphore('lock:unused', { limit: 3, limitVersion: 7 }).setLimit(2);
    },
    flagged: [],
  },
  {
    title: 'hand-written: SET NX PX with a random value',
    fill: () => redis.set('lock:import', randomBytes(20).toString('hex'), 'PX', 10_000, 'NX'),
    flagged: [],
  },
  {
    title: 'hand-written: SETNX 1',
    fill: () => redis.setnx('lock:import', '1'),
    flagged: ['no expiry, likely', 'no owner, likely'],
    never: true,
  },
  {
    title: 'hand-written: SETNX with a pid',
    fill: () => redis.setnx('import-lock', '4242'),
    flagged: ['no expiry, likely', 'no owner, likely'],
    never: true,
  },
  {
    title: 'hand-written: SETNX with a UUID',
    fill: () => redis.setnx('importMutex', randomUUID()),
    flagged: ['no expiry, likely'],
    never: true,
  },
  {
    title: 'hand-written: SETNX with host and pid',
    fill: () => redis.setnx('cronlock:nightly', 'web-1:4242'),
    flagged: ['no expiry, likely'],
    never: true,
  },
  {
    title: 'hand-written: a username without an expiry',
    fill: () => redis.set('lock:deploy', 'alice'),
    flagged: ['no expiry, likely'],
    never: true,
  },
  {
    title: 'hand-written: a username with an expiry',
    fill: () => redis.set('lock:deploy', 'alice', 'EX', 60),
    flagged: [],
  },
  {
    title: 'hand-written: a hash with its owner',
    fill: () => redis.hset('lock:import', { owner: 'alice', reason: 'the import of today' }),
    flagged: ['no expiry, likely'],
    never: true,
  },
  {
    title: 'hand-written: a constant with an expiry',
    fill: () => redis.set('nightly:lock', 'locked', 'EX', 60, 'NX'),
    flagged: ['no owner, likely'],
  },
  {
    title: 'hand-written: a timestamp with an expiry',
    fill: () => redis.set('nightly:lock', String(Date.now()), 'EX', 60, 'NX'),
    flagged: ['no owner, likely'],
  },
  {
    title: 'hand-written: an expiry of a week',
    fill: () => redis.set('nightly:lock', randomUUID(), 'EX', 7 * 86_400, 'NX'),
    flagged: ['long expiry, likely'],
  },
  {
    title: 'hand-written: a semaphore with fresh entries',
    fill: () => redis.zadd('semaphore:remote', Date.now() / 1000, randomUUID()),
    flagged: [],
  },
  {
    title: 'hand-written: a semaphore with week-old entries',
    fill: () =>
      redis.zadd(
        'semaphore:remote',
        Date.now() / 1000 - 7 * 86_400,
        randomUUID(),
        Date.now() / 1000,
        randomUUID(),
      ),
    flagged: ['stale permits, likely'],
    never: true,
  },
  {
    title: 'hand-written: a fair semaphore scored by rank',
    fill: () => redis.zadd('semaphore:remote:owner', 1, randomUUID(), 2, randomUUID()),
    flagged: ['permits without time, likely'],
    never: true,
  },
  {
    title: 'hand-written: a counter semaphore',
    fill: () => redis.set('semaphore:api', '3'),
    flagged: ['permits without time, likely'],
    never: true,
  },
  {
    title: 'hand-written: a counter semaphore at zero',
    fill: () => redis.set('semaphore:api', '0'),
    flagged: [],
  },
  {
    title: 'Redisson: RLock',
    fill: async () => {
      await redis.hset('anyName', `${randomUUID()}:53`, '1');
      await redis.pexpire('anyName', 30_000);
    },
    flagged: [],
  },
  {
    title: 'Redisson: RLock without expiry',
    fill: () => redis.hset('anyName', `${randomUUID()}:53`, '1'),
    flagged: ['no expiry, certain'],
    never: true,
  },
  {
    title: 'Redisson: a queue for a free fair lock',
    fill: () => redis.rpush('redisson_lock_queue:{fair}', `${randomUUID()}:1`),
    flagged: ['dead queue, likely'],
  },
  {
    title: 'Sidekiq: unique jobs',
    fill: () => redis.hset('uniquejobs:5a1b9f:LOCKED', '2f9c0d', '1700000000.1'),
    flagged: ['no expiry, certain'],
    never: true,
  },
  {
    title: 'Laravel: a unique job without an expiry',
    fill: () =>
      redis.set('laravel_database_laravel_unique_job:App\\Jobs\\Import1', 's:16:"aB3dE5gH7jK9mN1p";'),
    flagged: ['no expiry, certain'],
    never: true,
  },
  {
    title: 'Laravel: withoutOverlapping with a one-day TTL',
    fill: () => redis.set(`laravel_cache:framework/schedule-${'0a'.repeat(20)}`, 'b:1;', 'EX', 86_400),
    flagged: [],
  },
  {
    title: 'Celery: celery-singleton',
    fill: () => redis.set('SINGLETONLOCK_5a1b9f', randomUUID()),
    flagged: ['no expiry, certain'],
    never: true,
  },
  { title: 'Celery: kombu', fill: () => redis.set('unacked_mutex', '1', 'EX', 300), flagged: [] },
  {
    title: 'ShedLock: five minutes',
    fill: () => redis.set('job-lock:default:report', 'ADDED:2026-01-01T00:00:00Z@web-1', 'PX', 300_000),
    flagged: [],
  },
  {
    title: 'BullMQ: an active job with a worker',
    fill: async () => {
      await redis.rpush('bull:mail:active', '1');
      await redis.set('bull:mail:1:lock', randomUUID(), 'PX', 30_000);
    },
    flagged: [],
  },
  {
    title: 'BullMQ: an active job without a worker',
    fill: () => redis.rpush('bull:mail:active', '1'),
    flagged: ['dead queue, likely'],
  },
  { title: 'a UUID under an unrelated name', fill: () => redis.set('something', randomUUID()), flagged: [] },
];

async function check({ fill, flagged, never }: Row): Promise<void> {
  await fill();
  const { code, findings } = await audit();
  expect(summarize(findings).map((line) => line.slice(line.lastIndexOf(': ') + 2))).toEqual(
    [...flagged].sort(),
  );
  expect(code).toBe(never ? 1 : 0);
  for (const { why, todo, what } of findings)
    for (const text of [why, todo, what]) expect(text.length).toBeGreaterThan(10);
}

describe('detection', () => {
  test.each(TABLE)('$title', { tags: ['extended'] }, check);

  test.for([
    { title: 'redis-py: Lock with a timeout', timeoutS: 30, flagged: [] },
    {
      title: 'redis-py: Lock without a timeout',
      timeoutS: 0,
      flagged: ['no expiry, likely'],
      never: true as const,
    },
  ])('$title', { tags: ['extended'], timeout: 240_000 }, async (row, { skip }) => {
    await using python = await RedisPy.start(server.port).catch((error: Error) => skip(error.message));
    const fill = async (): Promise<void> =>
      expect(await python.acquire('report:42', row.timeoutS)).toBe('acquired');
    await check({ ...row, fill });
  });

  test('finds locks among 1,000 ordinary keys without false positives', { tags: ['extended'] }, async () => {
    await fillCache(redis, 1_000);
    const clean = await audit();
    expect(summarize(clean.findings)).toEqual([]);
    expect(clean).toMatchObject({ code: 0, looked: await redis.dbsize(), locks: {}, complete: true });
    await redis.setnx('lock:import', '1');
    await redis.hset('anyName', `${randomUUID()}:53`, '1');
    const { findings } = await audit();
    expect(summarize(findings)).toEqual([
      'anyName: no expiry, certain',
      'lock:import: no expiry, likely',
      'lock:import: no owner, likely',
    ]);
    const more = await audit('--all');
    expect(more.findings.length).toBeGreaterThan(findings.length);
    expect(more.hidden).toBe(0);
  });
});

test('--all includes persistent keys that only have a lock-like name', { tags: ['extended'] }, async () => {
  await redis.set('lock:deploy', 'the deployment of Monday runs, please wait until it is over');
  await redis.hset('deploy:lock', { reason: 'a deployment', since: 'Monday' });
  await redis.sadd('lock:users', 'alice');
  await redis.set('jobs:lock:import:mail', 'alice');
  const { code, findings } = await audit('--all');
  expect(summarize(findings)).toEqual([
    'deploy:lock: no expiry, possible',
    'jobs:lock:import:mail: no expiry, possible',
    'lock:deploy: no expiry, possible',
    'lock:users: no expiry, possible',
  ]);
  expect(code).toBe(0);
  expect((await run(server.url, ['audit'])).stdout).toBe(
    'Scanned 4 keys: no locks found.\n4 low-confidence findings hidden; use --all to show everything.\n',
  );
});

describe('scanning and output', () => {
  test('sends no write commands', async () => {
    await fillCache(redis, 330);
    await redis.setnx('lock:import', '1');
    await redis.zadd('semaphore:remote', 1, 'x');
    await redis.config('RESETSTAT');
    await audit();
    const stats = await redis.info('commandstats');
    const called = [...stats.matchAll(/^cmdstat_([^:]+):/gm)].map(([, name = '']) =>
      name.replace(/\|.*/, ''),
    );
    const flags = (await redis.call('COMMAND', 'INFO', ...new Set(called))) as [string, number, string[]][];
    const writing = flags.filter(([, , its]) => its.includes('write')).map(([name]) => name);
    expect(writing).toEqual([]);
    expect(called).not.toContain('keys');
  });

  test('counts Holdfast locks but not their helper keys', { tags: ['extended'] }, async () => {
    const holdfast = new Holdfast(redis, { prefix: false });
    await holdfast.lock('mine:lock').acquire();
    await holdfast.lock('order:1').acquire();
    await holdfast.semaphore('seats', { limit: 2 }).acquire();
    const waiting = holdfast
      .lock('mine:lock')
      .acquire()
      .catch(() => {});
    await eventually(async () => (await holdfast.inspect('mine:lock')).queueLength === 1);
    await redis.xadd('holdfast:trace', '*', 'name', 'mine:lock');
    expect((await audit()).locks).toEqual({ Holdfast: 3 });
    await holdfast.close();
    await waiting;
  });

  test('never prints values', { tags: ['extended'] }, async () => {
    const secret = randomBytes(16).toString('hex');
    await redis.setnx('lock:import', secret);
    const { stdout } = await run(server.url, ['audit', '--all']);
    expect(stdout).toContain('lock:import');
    expect(stdout).not.toContain(secret);
    expect((await run(server.url, ['audit', '--json'])).stdout).not.toContain(secret);
  });

  test('prints the confidence, impact and fix of each finding', async () => {
    await redis.setnx('lock:import', '10000');
    const { code, stdout } = await run(server.url, ['audit']);
    expect(code).toBe(1);
    expect(stdout).toMatch(
      /NEVER EXPIRES {2}lock:import {2}\(string, no expiry, idle .*\)\n {2}no expiry, likely: .*\n {2}why: .*\n {2}fix: .*DEL/,
    );
    expect(stdout).toMatch(/Scanned 1 key: 1 hand-written[\s\S]*1 will never expire\.\n$/);
  });

  test('links to the migration guide only for libraries that it covers', { tags: ['extended'] }, async () => {
    await new Holdfast(redis, { prefix: false }).lock('order:1').acquire();
    await redis.set('unacked_mutex', '1', 'EX', 300);
    expect((await run(server.url, ['audit'])).stdout).not.toContain('migrating');
    await redlockOn(redis).acquire(['locks:account:1'], 10_000);
    expect((await run(server.url, ['audit'])).stdout).toMatch(
      /1 Redlock.*\nTo migrate these locks to Holdfast, see docs\/stack\/migrating\.md\.\n/,
    );
  });

  test('--prefix and --sample restrict the scan', { tags: ['extended'] }, async () => {
    await redis.mset('a:lock', '1', 'b:lock', '1', 'c:lock', '1', 'a*:lock', '1');
    const keys = async (...args: string[]) =>
      [...new Set((await audit(...args)).findings.map(({ key }) => key))].sort();
    expect(await keys('--prefix', 'a:', 'b:')).toEqual(['a:lock', 'b:lock']);
    expect(await keys('--prefix', 'a*')).toEqual(['a*:lock']);
    // No key starts with "*:", so it is treated as a glob.
    expect(await keys('--prefix', '*:lock')).toEqual(['a*:lock', 'a:lock', 'b:lock', 'c:lock']);
    expect((await run(server.url, ['audit', '--prefix', 'lock:', 'x*'])).stdout).toBe(
      'Nothing to audit: no key starts with lock: or x*.\n',
    );
    await fillCache(redis, 1_000);
    const { looked, complete } = await audit('--sample', '300');
    expect(complete).toBe(false);
    expect(looked).toBeLessThan(400);
    expect((await run(server.url, ['audit', '--sample', '300'])).stdout).toContain(
      '(incomplete; raise --sample to scan more)',
    );
  });

  test('omits the idle time of shared integer values', { tags: ['extended'] }, async () => {
    await redis.mset('lock:numbered', '1', 'lock:named', '10000');
    const { findings } = await audit();
    const idle = (key: string) =>
      findings.filter((one) => one.key === key).map(({ idleMs }) => typeof idleMs);
    expect(new Set(idle('lock:numbered'))).toEqual(new Set(['undefined']));
    expect(new Set(idle('lock:named'))).toEqual(new Set(['number']));
  });

  test('reports a lock that has been idle for hours', { tags: ['extended'] }, async () => {
    await redis.set('lock:import', randomUUID(), 'EX', 7_200);
    const dump = await redis.dumpBuffer('lock:import');
    await redis.call('RESTORE', 'lock:import', '7200000', dump, 'REPLACE', 'IDLETIME', '7200');
    const { code, findings } = await audit();
    expect(findings).toMatchObject([{ problem: 'idle', key: 'lock:import' }]);
    expect(findings[0]?.idleMs).toBeGreaterThanOrEqual(7_200_000);
    expect(code).toBe(0);
  });
});
