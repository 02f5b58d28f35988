/** Finding locks among many other keys, and the advice about `--prefix`. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { eventually, type RedisProcess, startProxy, startServer } from '../../testkit/src/index.ts';
import { Progress } from '../src/audit/progress.ts';
import { screen } from '../src/top/screen.ts';
import { START } from '../src/top/state.ts';
import { Sweep } from '../src/top/sweep.ts';
import { run } from './support/cli.ts';
import { instanceOn } from './support/instances.ts';
import { hasTmux, Terminal } from './support/tmux.ts';

let server: RedisProcess;
let redis: Redis;
beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
});
beforeEach(async () => void (await redis.flushall()));
afterAll(async () => {
  redis?.disconnect();
  await server?.shutdown();
});

const fill = (count: number) =>
  redis.eval("for i = 1, ARGV[1] do redis.call('set', 'cache:' .. i, 'a cached page') end", 0, count);
const calls = async (command: string) =>
  Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(await redis.info('commandstats'))?.[1] ?? 0);

describe('the scan of the live view', () => {
  async function pass(sweep: Sweep): Promise<string[]> {
    const before = sweep.passMs;
    for (;;) {
      const { found, cut } = await sweep.next(redis, { maxKeys: 500, withinMs: 600_000 });
      expect(cut).toBe('keys');
      if (sweep.passMs !== before) return found.map(({ name }) => name).sort();
    }
  }

  test('continues, keeps what it has found, and reads other keys only once', async () => {
    await fill(3_000);
    const holdfast = instanceOn(server.url, { prefix: 'app' });
    const released = await holdfast.lock('released').acquire();
    await holdfast.lock('old').acquire();
    // A lock outlives its fence key after 20 minutes.
    expect(await redis.del('app:holdfast:{app:old}:fence:')).toBe(1);
    const sweep = new Sweep({ prefix: '', pattern: '*', quorum: false });
    expect(await pass(sweep)).toEqual(['app:old', 'app:released']);
    await released.release();
    await holdfast.lock('{new}').acquire();
    await holdfast.semaphore('seats', { limit: 2 }).acquire();
    await redis.config('RESETSTAT');
    expect(await pass(sweep)).toEqual(['app:old', 'app:seats', 'app:{new}']);
    expect(await calls('getrange')).toBeLessThan(100);
  });

  test('finds new locks that match a pattern', async () => {
    await fill(3_000);
    const sweep = new Sweep({ prefix: '', pattern: 'cache:*', quorum: false });
    expect(await pass(sweep)).toEqual([]);
    await instanceOn(server.url).lock('cache:fill').acquire();
    expect(await pass(sweep)).toEqual(['cache:fill']);
  });

  test('shows no zeros until it has seen every key', () => {
    const title = (passMs?: number) =>
      screen({ entries: [], looked: 1, cut: 'keys', denied: 0, partial: { passMs } }, START, {
        columns: 100,
        rows: 24,
      })[0];
    expect(title()).toMatch(/\? held, \? waiting.*still scanning/);
    expect(title(12_000)).toMatch(/0 held, 0 waiting.*a full scan takes 12 s/);
  });

  test.skipIf(!hasTmux('top in a large keyspace'))('finds every waiter', { tags: ['extended'] }, async () => {
    await fill(5_000);
    const holdfast = instanceOn(server.url, { prefix: 'billing' });
    const other = instanceOn(server.url, { prefix: 'billing' });
    for (let i = 0; i < 10; i++) {
      await holdfast.lock(`invoice:${i}`).acquire();
      other
        .lock(`invoice:${i}`)
        .acquire()
        .catch(() => {});
      await eventually(async () => (await holdfast.inspect(`invoice:${i}`)).queueLength === 1);
    }
    const terminal = new Terminal('sweep');
    onTestFinished(() => terminal.close());
    terminal.holdfast(server.url, 'top --interval 50ms --max-keys 1000');
    await terminal.shows(/10 held, 10 waiting.*a full scan takes.*\n.*pass --prefix \(seen: billing\)/);
  });
});

test('a scan that stops early names the prefixes in use', { tags: ['extended'] }, async () => {
  await fill(3_000);
  const apps = [
    instanceOn(server.url, { prefix: 'billing' }),
    instanceOn(server.url, { prefix: 'lock' }, 'eu:prod:'),
  ];
  // So many fence keys that any half of the keyspace has some.
  for (const app of apps) {
    await Promise.all(Array.from({ length: 100 }, (_, i) => app.lock(`job:${i}`).use(() => {})));
    await app.lock('a').acquire();
  }
  await instanceOn(server.url).lock('plain:holdfast:name').acquire();
  const commands = [
    ['ls', '--max-keys', '2000'],
    ['top', '--once', '--max-keys', '2000'],
    ['audit', '--sample', '10'],
  ];
  for (const { stderr } of await Promise.all(commands.map((args) => run(server.url, args))))
    expect(stderr).toMatch(/pass --prefix \(seen: (billing, eu|eu, billing)\)/);
  expect((await run(server.url, ['ls', '--prefix', 'eu'])).stdout).toMatch(/^prod:lock:a +lock +1\/1 \S*/m);
});

test('a prefix that matches nothing names those in use, and counts no more keys than exist', {
  tags: ['extended'],
}, async () => {
  await instanceOn(server.url, { prefix: 'billing' }).lock('a').acquire();
  const commands = [
    ['ls'],
    ['ls', '--json'],
    ['top', '--once'],
    ['show', 'a'],
    ['release', 'a', '--force'],
    ['audit'],
  ];
  const results = await Promise.all(commands.map((args) => run(server.url, [...args, '--prefix', 'biling'])));
  for (const { stderr } of results) expect(stderr).toContain('--prefix (seen: billing)');
  expect(results[0]?.stderr).toContain('no locks with the prefix biling\n');
  expect(JSON.parse(results[1]?.stdout ?? '').looked).toBe(await redis.dbsize());
});

test('a prefix whose locks are all free is not called wrong', { tags: ['extended'] }, async () => {
  await instanceOn(server.url, { prefix: 'billing' }).lock('a').acquire();
  await (await instanceOn(server.url, { prefix: 'shop' }).lock('a').acquire()).release();
  const { stderr } = await run(server.url, ['ls', '--prefix', 'shop']);
  expect(stderr).toBe('holdfast: no locks with the prefix shop\n');
});

describe('audit', () => {
  test('sends one command for an ordinary string, two for a hash, and none for a list', async () => {
    await fill(2_000);
    await redis.eval(
      "for i = 1, 1000 do redis.call('hset', 'user:' .. i, 'a', 1) redis.call('rpush', 'feed:' .. i, 1) end",
      0,
    );
    await redis.set('report', 'web-1:4242');
    await redis.config('RESETSTAT');
    const { stdout } = await run(server.url, ['audit', '--json', '--all']);
    expect(JSON.parse(stdout)).toMatchObject({ looked: 4_001, findings: [{ key: 'report' }] });
    const [, commands] = /total_commands_processed:(\d+)/.exec(await redis.info('stats')) ?? [];
    expect(Number(commands)).toBeLessThan(4_200);
  });

  test('reports its progress to a log by time, however few keys it has scanned', () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => void vi.restoreAllMocks());
    using progress = new Progress('db', 9_000, false);
    for (let second = 1; second <= 12; second++) {
      now.mockReturnValue(second * 1_000);
      progress.update(second * 100);
    }
    expect(write.mock.calls.flat()).toEqual([
      'holdfast: scanned 500 of 9000 keys on db\n',
      'holdfast: scanned 1000 of 9000 keys on db\n',
    ]);
  });
});

test('says that a search for other prefixes ran out of time', {
  tags: ['extended'],
  timeout: 120_000,
}, async () => {
  await fill(30_000);
  await using proxy = await startProxy({ port: server.port });
  proxy.delay({ downMs: 150 });
  const results = await Promise.all(
    [
      ['release', 'pdf', '--holder', 'pdf-worker'],
      ['show', 'pdf'],
      ['show', 'pdf', '--prefix', 'shpo'],
    ].map((args) => run(`redis://127.0.0.1:${proxy.port}`, args)),
  );
  for (const { stderr } of results) expect(stderr).toMatch(/the search .*was incomplete/);
});

test('limit searches for longer, and says if even that was not enough', { tags: ['nightly'] }, async () => {
  await fill(100_000);
  await using proxy = await startProxy({ port: server.port });
  proxy.delay({ downMs: 150 });
  const { stderr } = await run(`redis://127.0.0.1:${proxy.port}`, ['limit', 'mail', '2']);
  expect(stderr).toMatch(/the search .*was incomplete/);
});
