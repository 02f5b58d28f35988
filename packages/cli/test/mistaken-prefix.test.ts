/** A `--prefix` that selects another key than the user means. */

import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { openSession } from '../src/connect/session.ts';
import { LiveReader } from '../src/top/live.ts';
import { run } from './support/cli.ts';

let server: RedisProcess;
let redis: Redis;
let holdfast: Holdfast;
beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
  holdfast = new Holdfast(redis, { prefix: 'shop', ttlMs: 600_000, commandTimeoutMs: 60_000 });
  await holdfast.lock('till').acquire();
  await holdfast.semaphore('shop:real', { limit: 3 }).acquire();
});
afterAll(async () => {
  await holdfast?.close();
  redis?.disconnect();
  await server?.shutdown();
});

const cli = (line: string) => run(server.url, line.split(' '));

describe('a name that repeats the prefix', () => {
  test.each([
    ['show shop:till', 'show till', 0],
    ['release shop:till --force', 'release till --force', 1],
    ['release shop:till --holder 7', 'release till --holder 7', 1],
    ['ls shop:t*', "ls 't*'", 0],
    ['ls shop:till --names --json', 'ls till --names', 0],
    ['top shop:till --once', 'top till --once', 0],
  ])('"%s" suggests "%s"', async (given, meant, exitCode) => {
    const { code, stderr } = await cli(`${given} --prefix shop`);
    expect(stderr).toContain(`"holdfast ${meant} --prefix shop`);
    expect(code).toBe(exitCode);
  });

  test('limit suggests a command that works, and its stray semaphore does not hide the hint', async () => {
    const exports = holdfast.semaphore('exports', { limit: 5 });
    await exports.acquire();
    const { code, stderr } = await cli('limit shop:exports 2 --prefix shop');
    expect([code, (await exports.inspect()).limit]).toEqual([0, 5]);
    await cli(/"holdfast (.*)"/.exec(stderr)?.[1] ?? '');
    expect((await exports.inspect()).limit).toBe(2);
    for (const command of ['show', 'ls'])
      expect((await cli(`${command} shop:exports --prefix shop`)).stderr).toContain('repeats the prefix');
  });

  test('the live view gives the right pattern within 80 columns', async () => {
    await using session = await openSession({ url: server.url, prefix: 'shop' });
    const { hint } = await new LiveReader(session, 'shop:t*', { maxKeys: 1000, withinMs: 10_000 }).read();
    expect(hint?.slice(0, 80)).toContain("'t*'");
  });

  test('run warns if the other key exists', async () => {
    const { code, stderr } = await cli('run shop:till --prefix shop -- true');
    expect(stderr).toMatch(/the key shop:shop:till; for shop:till, pass the name till\n/);
    expect(code).toBe(0);
  });

  test.each([
    'show shop:real --prefix shop',
    'limit shop:real 3 --prefix shop',
    'ls shop:real --prefix shop',
    'run shop:nightly --prefix shop -- true',
  ])('"%s" gets no hint', async (line) => {
    expect(await cli(line)).toMatchObject({ code: 0, stderr: '' });
  });

  test('a name that only begins like the prefix is reported as unknown, without that hint', async () => {
    const { code, stderr } = await cli('limit shopping 3 --prefix shop');
    expect(stderr).toMatch(/^holdfast: no semaphore named shopping .*\n$/);
    expect(code).toBe(0);
  });
});

describe('--prefix without its value', () => {
  test.each([
    'run till --prefix --no-wait -- echo started',
    'run till --prefix -- echo started',
    'run till --prefix -qv echo started',
    'release till --force --prefix -y',
    'audit --prefix --all',
  ])('"%s" is refused', async (line) => {
    expect(await cli(line)).toMatchObject({ code: 64, stdout: '', stderr: expect.stringContaining('unset') });
  });

  test('a prefix may still begin with a dash', async () => {
    expect(await cli('run till --prefix -shop -- echo started')).toMatchObject({ stdout: 'started\n' });
  });
});
