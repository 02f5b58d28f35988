/** Every URL format connects, and passwords are never printed. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { afterAll, describe, expect, test } from 'vitest';
import { closedPort, startCluster, startSentinel, startServer } from '../../testkit/src/index.ts';
import { parseAddress } from '../src/connect/address.ts';
import { splitUrls } from '../src/connect/normalize.ts';
import { run } from './support/cli.ts';

const cleanups: (() => Promise<unknown>)[] = [];
afterAll(async () => {
  for (const end of cleanups) await end();
});

const TOKEN = ['run', 'x', '--wait', '0s', '--', 'sh', '-c', 'echo $HOLDFAST_FENCING_TOKEN'];
const SECRET = 'p@ss/w:rd%';
const ENCODED = encodeURIComponent(SECRET);

async function works(url: string, env?: Record<string, string>): Promise<void> {
  const { code, stdout, stderr } = await run(url, TOKEN, { ...(env && { env }) });
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(Number(stdout)).toBeGreaterThan(1.7e15);
}

describe('URL formats', () => {
  test('redis:// with a password and a database', async () => {
    const server = await startServer({ password: SECRET });
    cleanups.push(() => server.shutdown());
    await works(`redis://:${ENCODED}@127.0.0.1:${server.port}/3`);
    await works(`redis://default:${ENCODED}@127.0.0.1:${server.port}`);
  });

  test('?ssl=true is refused, and ?family= decides how the host is resolved', async () => {
    const server = await startServer();
    cleanups.push(() => server.shutdown());
    const refusal = { code: 64, stdout: '', stderr: expect.stringContaining('use rediss:// for TLS') };
    expect(await run(`${server.url}?ssl=true`, TOKEN)).toEqual(refusal);
    await works(`redis://localhost:${server.port}?family=4`);
    // The server listens only on 127.0.0.1.
    expect(await run(`redis://localhost:${server.port}?family=6`, ['show', 'x'])).toMatchObject({ code: 69 });
  });

  test('quoted, padded and abbreviated URLs from .env files', async () => {
    const server = await startServer();
    cleanups.push(() => server.shutdown());
    const where = `127.0.0.1:${server.port}`;
    for (const typed of [
      `"redis://${where}/0"  # checked`,
      ` REDIS://${where}\r\n`,
      `valkey://${where}`,
      where,
    ])
      await works(typed);
  });

  test('uses the requested database or fails', async () => {
    const server = await startServer();
    cleanups.push(() => server.shutdown());
    const url = (path: string, login = '') => `redis://${login}127.0.0.1:${server.port}${path}`;
    const keys = ['run', 'x', '--', 'true'];
    expect((await run(url('/2'), keys)).code).toBe(0);
    const keyspace = String(await server.command('INFO', 'keyspace'));
    expect(keyspace).toMatch(/db2:/);
    const refused = await run(url('/99'), keys);
    expect(refused).toMatchObject({
      code: 64,
      stderr: expect.stringMatching(/the server has no database 99/),
    });
    await server.command('ACL', 'SETUSER', 'app', 'on', '>pw', '~*', '&*', '+@all', '-select');
    expect(await run(url('/2', 'app:pw@'), keys)).toMatchObject({
      code: 77,
      stderr: expect.stringMatching(/grant \+select, then/),
    });
    expect(String(await server.command('INFO', 'keyspace'))).not.toMatch(/db0:/);
    expect((await run(url('/2'), ['doctor'])).stdout).toMatch(/ACL SETUSER holdfast .*\+select/);
  });

  test('rediss:// with certificate verification', async () => {
    const server = await startServer({ tls: true });
    cleanups.push(() => server.shutdown());
    const url = `rediss://127.0.0.1:${server.port}`;
    await works(url, { NODE_EXTRA_CA_CERTS: server.tls?.certFile ?? '' });
    const { code, stderr } = await run(url, TOKEN);
    expect(code).toBe(69);
    expect(stderr).toMatch(/self-signed certificate.*--cacert FILE.*--insecure/);
    const trusting = (...trust: string[]) => run(url, ['run', 'x', ...trust, '--', 'echo', 'ran']);
    for (const trust of [['--insecure'], ['--cacert', server.tls?.certFile ?? '']])
      expect(await trusting(...trust)).toEqual({ code: 0, stdout: 'ran\n', stderr: '' });
    expect(await trusting('--cacert', '/nowhere')).toMatchObject({ code: 64 });
  });

  test('a unix socket, as unix:// or as a path', async () => {
    const server = await startServer({ unixSocket: true });
    cleanups.push(() => server.shutdown());
    await works(`unix://${server.socketPath}?db=2`);
    await works(server.socketPath ?? '');
  });

  test('redis-sentinel://', async () => {
    const group = await startSentinel();
    cleanups.push(() => group.shutdown());
    const hosts = group.sentinelPorts.map((port) => `127.0.0.1:${port}`).join(',');
    const name = String((await group.sentinels[0]?.command('SENTINEL', 'MASTERS')) ?? '').split(',')[1];
    await works(`redis-sentinel://${hosts}/${name}`);
    const { code, stderr } = await run(`redis-sentinel://${hosts}/nobody`, TOKEN);
    expect(code).toBe(69);
    expect(stderr.trim().split('\n')).toHaveLength(1);
  });

  test('redis-cluster://', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0 });
    cleanups.push(() => cluster.shutdown());
    await works(`redis-cluster://127.0.0.1:${cluster.ports[1]}`);
    await cluster.nodes[0]?.server.command('ACL', 'SETUSER', 'app', 'on', '>pw');
    const { code, stderr } = await run(`redis-cluster://app:pw@127.0.0.1:${cluster.ports[0]}`, ['doctor']);
    expect(code).toBe(77);
    expect(stderr).toMatch(/grant \+cluster, then run "holdfast doctor"/);
  });
});

describe('errors take one line and omit the password', () => {
  const expectError = async (url: string, code: number, message: RegExp, subcommand = TOKEN) => {
    for (const json of [false, true]) {
      const ended = await run(
        url,
        json ? [...subcommand.slice(0, 1), '--json', ...subcommand.slice(1)] : subcommand,
      );
      expect(ended).toMatchObject({ code, stdout: '' });
      expect(ended.stderr).toMatch(message);
      expect(ended.stderr.trim().split('\n')).toHaveLength(1);
      for (const secret of [SECRET, ENCODED, 'hunter2']) expect(ended.stderr).not.toContain(secret);
    }
  };

  test('connection refused', async () => {
    const port = await closedPort();
    await expectError(
      `redis://:${ENCODED}@127.0.0.1:${port}`,
      69,
      /cannot connect to redis:\/\/127\.0\.0\.1:\d+ \(from REDIS_URL\): connection refused/,
    );
    await expectError(`redis-cluster://:${ENCODED}@127.0.0.1:${port}`, 69, /cannot connect to/);
    await expectError(`unix:///nowhere/redis.sock`, 69, /no such socket/);
  });

  test('wrong or missing password', async () => {
    const server = await startServer({ password: SECRET });
    cleanups.push(() => server.shutdown());
    await expectError(`redis://:hunter2@127.0.0.1:${server.port}`, 77, /rejected the username or password/);
    await expectError(`redis://hunter2@127.0.0.1:${server.port}`, 77, /the URL has only a username/);
    await expectError(`redis://127.0.0.1:${server.port}`, 77, /requires a password, but the URL has none/);
    await expectError(`redis://127.0.0.1:${server.port}`, 77, /requires a password, but the URL has none/, [
      'ls',
    ]);
  });

  test('not a Redis server', async () => {
    // An HTTP response. Keep the connection open, or the client might never read it.
    const web = createServer((socket) =>
      socket.once('data', () => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n')),
    );
    web.listen(0, '127.0.0.1');
    await once(web, 'listening');
    cleanups.push(async () => web.close());
    await expectError(
      `redis://127.0.0.1:${(web.address() as AddressInfo).port}`,
      69,
      /is not a Redis server/,
    );
  });

  test('malformed URL', async () => {
    const port = await closedPort();
    await expectError(`http://me:hunter2@127.0.0.1:${port}`, 64, /invalid server URL/);
    await expectError(`redis://me:hunter2@:${port}`, 64, /missing host/);
    await expectError(
      `me:hunter2@127.0.0.1:${port}`,
      64,
      /missing scheme, such as redis:\/\/; expected redis:\/\/\[USER:PASSWORD@\]HOST/,
    );
    await expectError(`hunter2@127.0.0.1:${port}`, 64, /missing scheme/);
    await expectError('redis://me:a@hunter2@127.0.0.1:99999', 64, /the port must be between/);
    await expectError(`redis://127.0.0.1:${port}?password=hunter2`, 64, /password must come before the @/);
    await expectError(
      'redis://127.0.0.1:hunter2',
      64,
      /redis:\/\/127\.0\.0\.1\*\*\* \(from REDIS_URL\): invalid port; a password must come before the @/,
    );
    await expectError(
      `127.0.0.1:${port},password=hunter2,ssl=True`,
      64,
      /127\.0\.0\.1:\d+\*\*\* \(from REDIS_URL\): missing scheme/,
    );
  });

  test('a URL in an invalid argument', async () => {
    for (const words of [
      ['redis://:hunter2@h'],
      ['ls', 'x', 'redis://:a@hunter2@h'],
      ['ls', '--walk=redis://:hunter2@h'],
    ]) {
      const { code, stderr } = await run('', words);
      expect(code).toBe(64);
      expect(stderr).not.toContain('hunter2');
    }
  });
});

describe('parseAddress', () => {
  test.each([
    ['redis://h', { kind: 'server', hosts: [{ host: 'h', port: 6379 }], db: 0, tls: false }],
    [
      'rediss://u:p%40w@h:1/5',
      { tls: true, username: 'u', password: 'p@w', db: 5, display: 'rediss://h:1/5' },
    ],
    ['redis://[::1]:7000', { hosts: [{ host: '::1', port: 7000 }] }],
    ['redis://:a@b@h', { password: 'a@b', hosts: [{ host: 'h', port: 6379 }] }],
    ['/run/redis.sock', { kind: 'socket', path: '/run/redis.sock' }],
    [
      'redis-sentinel://a,b:1/main/2',
      {
        kind: 'sentinel',
        master: 'main',
        db: 2,
        hosts: [
          { host: 'a', port: 26379 },
          { host: 'b', port: 1 },
        ],
      },
    ],
    ['rediss-cluster://a:1,b:2', { kind: 'cluster', tls: true }],
    ['redis+sentinel://a/main', { kind: 'sentinel', master: 'main' }],
    ['valkeys://h', { tls: true, display: 'rediss://h' }],
    ['\ufeff“redis://h/2”,\r\n', { db: 2 }],
    ['localhost:7', { hosts: [{ host: 'localhost', port: 7 }] }],
    ['redis://h/2?db=2&family=6', { db: 2, family: 6 }],
    ['redis-cluster://h?family=0&ssl=false', { family: 0, tls: false }],
    ['rediss://h?ssl=True', { tls: true }],
    ['unix:///s?db=2', { path: '/s', db: 2 }],
    ['redis://h:/02', { hosts: [{ host: 'h', port: 6379 }], db: 2 }],
  ])('%s', (url, address) => {
    expect(parseAddress(url, '')).toMatchObject(address);
  });

  test.each([
    ['redis://h?db=2', /put \/2 after the host/],
    ['redis://h/2/', /unexpected path after the database number/],
    ['redis://h?keyPrefix=a:', /unsupported parameter \?keyPrefix=/],
    ['rediss://h?ssl=false', /ignore \?ssl=/],
    ['redis://h?tls=true', /use rediss:/],
    ['rediss://h?ssl_cert_reqs=none', /unsupported parameter \?ssl_cert_reqs=/],
    ['redis://h?db=0?ssl=true', /ignore \?db=/],
    ['redis://h?family=5', /unsupported parameter \?family=/],
    ['redis-cluster://h?family=6', /unsupported parameter \?family=/],
    ['redis-cluster://h:6380,ssl=true', /setting among the hosts/],
    ['redis://h#insecure', /after #/],
    ['redis://h?s3cret', /unsupported parameter; remove it$/],
    ['unix:///s?ssl=true', /use rediss:/],
    ['unix:///s?db=1&db=2', /unsupported parameter \?db=/],
    ['redis-cluster://h/2', /supports only database 0/],
    ['unix:///s?database=2', /\?db=N/],
    // ioredis would treat /2 as a socket path.
    ['localhost:6379/2', /missing scheme/],
    ['redis://$REDIS_HOST:6379', /unexpanded placeholder \$REDIS_HOST/],
    ['redis://:$REDIS_PASSWORD@h', /the password is an unexpanded placeholder/],
    ['https://h', /unsupported scheme https:/],
  ])('explains why %s is ambiguous or invalid', (url, why) =>
    expect(() => parseAddress(url, 'from .env')).toThrow(why),
  );

  test.each([
    '',
    'h',
    'redis://',
    'redis://h:0',
    'redis://h:99999',
    'redis://h/x',
    'redis://a,b',
    'redis-sentinel://a',
    'unix://x',
    'redis://%zz:p@h',
  ])('rejects %j', (url) =>
    expect(() => parseAddress(url, 'from .env')).toThrow(/^invalid server URL .* \(from \.env\): /),
  );

  test('splits a list between URLs, not inside them', () => {
    expect(splitUrls('redis://a,redis-sentinel://b:1,c:2/m,/run/x.sock')).toEqual([
      'redis://a',
      'redis-sentinel://b:1,c:2/m',
      '/run/x.sock',
    ]);
    expect(splitUrls(' "REDIS://a", redis://b,h:1\n')).toEqual(['REDIS://a', 'redis://b,h:1']);
    expect(splitUrls('a:1, b:2')).toEqual(['a:1', 'b:2']);
  });
});
