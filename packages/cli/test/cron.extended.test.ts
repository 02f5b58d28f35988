/** A scheduled `holdfast run` that hangs, is skipped or is killed, and what other subcommands say about it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  eventually,
  isAlive,
  type RedisProcess,
  startServer,
  temporaryFolder,
} from '../../testkit/src/index.ts';
import { run, type Started, start } from './support/cli.ts';

let server: RedisProcess;
let redis: Redis;
const dir = temporaryFolder();
beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
});
afterAll(async () => {
  redis?.disconnect();
  await server?.shutdown();
});

const holdfast = (line: string) => run(server.url, line.split(' '));

/** Resolves once the script has printed something. */
async function job(options: string, script = 'echo up; exec sleep 100'): Promise<Started> {
  const started = start(server.url, ['run', ...options.split(' '), '--shell', '--', script]);
  onTestFinished(() => void started.child.kill('SIGKILL'));
  await eventually(() => started.text.stdout !== '');
  return started;
}

test('a monthly job runs once, and the tools report its reservation in days', async () => {
  const line = 'run invoices --prefix monthly --at-least 27d23h';
  expect(await holdfast(`${line} true`)).toMatchObject({ code: 0, stderr: '' });
  const [skipped, shown] = await Promise.all([
    holdfast(`${line} --no-wait true`),
    holdfast('show monthly:invoices'),
  ]);
  expect(skipped).toMatchObject({ code: 75, stderr: expect.stringContaining('available in 28 days') });
  expect(shown.stdout).toMatch(/available in 28 days\nReserved: by .*run true/);
  expect(await redis.keys('monthly:holdfast:process:*:alive')).toEqual([]);
  expect(await holdfast('audit --prefix monthly')).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining('long expiry'),
  });
  expect((await holdfast('release monthly:invoices --force')).code).toBe(0);
});

describe('--at-most', () => {
  test('holds the lock until the command has cleaned up, and exits with 124', async () => {
    const file = join(dir, 'cleaned');
    const script = `trap 'echo cleaning' TERM; echo up; until [ -e ${file} ]; do sleep 0.1; done`;
    const slow = await job('slow --at-most 2s --kill-after 1m', script);
    await eventually(() => slow.text.stdout.includes('cleaning'));
    expect((await holdfast('run slow --no-wait true')).code).toBe(75);
    writeFileSync(file, '');
    expect(await slow.ended).toMatchObject({ code: 124, stderr: expect.stringContaining('--at-most') });
    expect(await redis.exists('slow')).toBe(0);
  });

  test('kills a child that ignores SIGTERM before it releases, and keeps --at-least', async () => {
    const script = `sh -c 'trap "" TERM; echo $$; exec sleep 100 >&- 2>&-' & wait`;
    const deaf = await job('deaf --at-most 2s --kill-after 200ms --at-least 1h', script);
    await eventually(async () => (await redis.get('deaf'))?.includes('nobody'));
    expect(isAlive(Number(deaf.text.stdout))).toBe(false);
    expect((await deaf.ended).code).toBe(124);
  });

  test('reports a lease that is lost during the grace period, and sends SIGTERM only once', async () => {
    const file = join(dir, 'lost');
    const script = `trap 'echo term' TERM; echo up; until [ -e ${file} ]; do sleep 0.1; done`;
    const lost = await job('lost --ttl 9s --at-most 2s --kill-after 1m', script);
    await eventually(() => lost.text.stdout.includes('term'));
    await redis.del('lost');
    await eventually(() => lost.text.stderr.includes('lease'));
    writeFileSync(file, '');
    expect(await lost.ended).toMatchObject({ code: 76, stdout: 'up\nterm\n' });
  });

  test.each([
    ['24d', 1],
    ['25d', 64],
    ['0', 64],
  ])('%s with a command that fails at once exits with %i', async (limit, code) => {
    expect((await holdfast(`run quick --at-most ${limit} false`)).code).toBe(code);
  });
});

describe('a skipped run', () => {
  test.each(['busy-lock', 'busy-permit --limit 1'])('of %s says who holds it since when', async (target) => {
    const { pid } = await job(`${target} --label first`);
    const { stderr } = await holdfast(`run ${target} --no-wait true`);
    expect(stderr).toMatch(new RegExp(`/${pid} \\(first\\), for .+, since [\\d-]+T[\\d:]+Z`));
  });

  test('says who ran the job that --at-least still reserves, and no further key remains', async () => {
    await holdfast('run done --prefix done --at-least 1h --label first true');
    const { stderr } = await holdfast('run done --prefix done --at-least 1h --no-wait true');
    expect(stderr).toMatch(/last acquired at [\d-]+T[\d:]+Z by \S+ \(first\)/);
    expect(await redis.keys('done:holdfast:process:*:alive')).toEqual([]);
  });
});

test('ls and show tell a killed --at-least job from a running one', async () => {
  const jobs = ['alive', 'killed', 'permit --limit 2'].map((target) =>
    job(`${target} --prefix cron --ttl 9s --at-least 1h`),
  );
  const [, ...victims] = await Promise.all(jobs);
  await eventually(async () => (await redis.keys('cron:*:alive')).length === 3);
  for (const { child } of victims) child.kill('SIGKILL');
  const marked = async () => (await holdfast('ls cron:*')).stdout.match(/^\S+(?=.*NO RENEWAL)/gm)?.join();
  await eventually(async () => (await marked()) === 'cron:killed,cron:permit', { withinMs: 40_000 });
  expect((await holdfast('show killed --prefix cron')).stdout).toContain('NO RENEWAL');
}, 90_000);
