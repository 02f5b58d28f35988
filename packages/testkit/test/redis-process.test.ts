import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { canShiftClock } from '../src/clock-shift.ts';
import { isAlive } from '../src/process-table.ts';
import type { RedisProcess } from '../src/redis-process.ts';
import { connectResp } from '../src/resp.ts';
import { startServer } from '../src/start-server.ts';
import { eventually, freePort } from '../src/wait.ts';
import { expectClockOffset } from './clock-offset.ts';

const SECRET = 'p: "#w@rd';

describe('a server', () => {
  let server: RedisProcess;
  beforeAll(async () => {
    server = await startServer({ appendonly: true, password: SECRET, unixSocket: true });
  });
  afterAll(() => server.shutdown());

  test('has a URL and requires its password', async () => {
    expect(server.url).toBe(`redis://:${encodeURIComponent(SECRET)}@127.0.0.1:${server.port}`);
    expect(await server.command('PING')).toBe('PONG');
    const stranger = await connectResp({ port: server.port });
    await expect(stranger.command('PING')).rejects.toMatchObject({ code: 'NOAUTH' });
    stranger.close();
  });

  test('shares one connection between concurrent commands', async () => {
    const other = await server.connect();
    await other.command('CLIENT', 'KILL', 'TYPE', 'normal');
    await eventually(() => Promise.all([1, 2, 3].map(() => server.command('PING'))));
    expect(String(await other.command('CLIENT', 'LIST', 'TYPE', 'normal')).match(/^id=/gm)).toHaveLength(2);
    other.close();
  });

  test('listens on its unix socket', async () => {
    const client = await connectResp({ path: server.socketPath ?? '', password: SECRET });
    expect(await client.command('PING')).toBe('PONG');
    client.close();
  });

  test.each([1, 2, 3])('comes back after kill -9 on the same port with its data (%i)', async (round) => {
    const { port, pid } = server;
    await server.command('SET', 'round', round);
    await server.kill9();
    expect(server.running).toBe(false);
    await expect(server.command('PING')).rejects.toThrow('ECONNREFUSED');
    await server.restart();
    expect(server.port).toBe(port);
    expect(server.pid).not.toBe(pid);
    expect(await server.command('GET', 'round')).toBe(String(round));
  });

  test('does not reply while paused, and replies once resumed', async () => {
    // No password: the short timeout must not apply to an AUTH.
    const client = await connectResp({ port: server.port, timeoutMs: 200 });
    server.stop();
    await expect(client.command('PING')).rejects.toThrow('no reply to PING within 200 ms');
    server.cont();
    expect(await server.command('PING')).toBe('PONG');
  });

  test('can be awaited while it is still loading', { tags: ['extended'] }, async () => {
    // Loading takes over 10 s, and the server replies after every 1,024 commands that it has replayed.
    await server.command('CONFIG', 'SET', 'key-load-delay', 250);
    // The writes would need about a hundred fsyncs, and survive the kill without any.
    await server.command('CONFIG', 'SET', 'appendfsync', 'no');
    await server.command('CONFIG', 'REWRITE');
    await server.pipeline(Array.from({ length: 40_000 }, (_, i) => ['SET', `key ${i}`, i]));
    await server.kill9();
    await server.restart({ until: 'answer' });
    await expect(server.command('GET', 'round')).rejects.toMatchObject({ code: 'LOADING' });
    await server.kill9();
  });
});

test('shutdown terminates even a paused server', async () => {
  const server = await startServer();
  const { pid, dir, port } = server;
  server.stop();
  await server.shutdown();
  expect(isAlive(pid)).toBe(false);
  expect(existsSync(dir)).toBe(false);
  await expect(connectResp({ port })).rejects.toThrow('ECONNREFUSED');
  await server.shutdown();
});

test('a startup error includes the server log', async () => {
  await expect(startServer({ args: ['--no-such-setting', '1'] })).rejects.toThrow('no-such-setting');
});

test('rejects a port that another server is using', async () => {
  const port = await freePort();
  const squatter = createServer().listen(port, '127.0.0.1');
  await expect(startServer({ port })).rejects.toThrow('Address already in use');
  squatter.close();
});

test('creates the users in aclLines, plus a separate one for the kit', async () => {
  await using server = await startServer({ aclLines: ['user default off', 'user reader on >pw ~r:* +get'] });
  expect(await server.command('SET', 'r:1', 'x')).toBe('OK');
  const reader = await connectResp({ port: server.port, username: 'reader', password: 'pw' });
  expect(await reader.command('GET', 'r:1')).toBe('x');
  await expect(reader.command('SET', 'r:1', 'y')).rejects.toMatchObject({ code: 'NOPERM' });
  reader.close();
});

test('a TLS server rejects plaintext connections', async () => {
  await using server = await startServer({ tls: true });
  expect(server.url).toMatch(/^rediss:/);
  const client = await connectResp({ port: server.port, ca: server.tls?.ca ?? '' });
  expect(await client.command('PING')).toBe('PONG');
  client.close();
  const plain = await connectResp({ port: server.port, timeoutMs: 1_000 });
  await expect(plain.command('PING')).rejects.toThrow();
});

test.runIf(canShiftClock())(
  'the clock shift affects TIME and the expiry of existing keys',
  { tags: ['extended'] },
  async () => {
    await using server = await startServer({ clockShift: true });
    await expectClockOffset(server, 0);
    await server.command('SET', 'short', 'x', 'PX', 20_000);
    await server.shiftClock(30_000);
    await expectClockOffset(server, 30_000);
    await eventually(async () => (await server.command('EXISTS', 'short')) === 0);
    await server.shiftClock(-60_000);
    await expectClockOffset(server, -60_000);
  },
);

test('without the shim, shifting the clock is an error', async () => {
  await using server = await startServer();
  await expect(server.shiftClock(1)).rejects.toThrow('clockShift: true');
});
