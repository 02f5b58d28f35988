/** What `ls` and `top` say when they cannot read everything, and that `top` shows every wait. */
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { eventually, type RedisProcess, startProxy, startServer } from '../../testkit/src/index.ts';
import { run } from './support/cli.ts';

let server: RedisProcess;
beforeAll(async () => {
  server = await startServer({
    aclLines: ['user default on nopass ~* &* +@all', 'user app on >secret ~* &* +@all -zcard -zrange'],
  });
});
beforeEach(async () => void (await server.command('FLUSHALL')));
afterAll(() => server?.shutdown());

async function contend(...names: string[]): Promise<Redis> {
  const redis = new Redis(server.url);
  const settings = { ttlMs: 600_000, waitMs: 600_000, commandTimeoutMs: 60_000 };
  const [holder, waiter] = [
    new Holdfast(redis, { prefix: false, ...settings }),
    new Holdfast(redis, { prefix: false, ...settings }),
  ];
  onTestFinished(async () => {
    await Promise.all([waiter.close(), holder.close()]);
    redis.disconnect();
  });
  for (const name of names) {
    await holder.lock(name).acquire();
    waiter
      .lock(name)
      .acquire()
      .catch(() => {});
    await eventually(async () => (await holder.inspect(name)).queueLength === 1);
  }
  return redis;
}

test.for([['ls'], ['top', '--once'], ['show', 'orders']])(
  '%s fails with a missing permission if a script is denied a command',
  { timeout: 60_000 },
  async (args) => {
    await contend('orders');
    const { code, stderr } = await run(server.url.replace('://', '://app:secret@'), args);
    expect(stderr).toMatch(/permission denied: .*command.*holdfast doctor/);
    expect(stderr).not.toContain('password');
    expect(code).toBe(77);
  },
);

test('ls stops at --within, and reads contended locks first', {
  tags: ['extended'],
  timeout: 120_000,
}, async () => {
  const redis = await contend('zebra');
  const value = String(await redis.get('zebra'));
  await Promise.all(Array.from({ length: 800 }, (_, i) => redis.set(`bulk:${i}`, value, 'PX', 600_000)));
  await using proxy = await startProxy({ port: server.port });
  proxy.delay({ downMs: 600 });
  const { stdout, stderr } = await run(`redis://127.0.0.1:${proxy.port}`, ['ls', '--json', '--within', '1s']);
  const { locks, cut } = JSON.parse(stdout);
  expect(cut).toBe('time');
  expect(stderr).toMatch(/incomplete: .*--within/);
  expect(locks).toHaveLength(801);
  expect(locks[0]).toMatchObject({ name: 'zebra', queueLength: 1 });
  expect(locks.at(-1)).toMatchObject({ held: null, queueLength: null });
});

test('top shows every wait of a process', { timeout: 60_000 }, async () => {
  await contend('a', 'b', 'c');
  const { waits } = JSON.parse((await run(server.url, ['top', '--json'])).stdout);
  expect(waits).toHaveLength(3);
  expect(waits.join()).not.toMatch(/DEADLOCK/);
});
