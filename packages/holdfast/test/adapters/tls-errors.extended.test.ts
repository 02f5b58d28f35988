/** A client that keeps failing its TLS handshake only queues commands. The error names the cause anyway. */
import { type EventEmitter, errorMonitor } from 'node:events';
import { readFileSync } from 'node:fs';
import nodeTls from 'node:tls';
import { Cluster, Redis } from 'ioredis';
import { createClient } from 'redis';
import { createClient as createClient4 } from 'redis4';
import { createClient as createClient5 } from 'redis5';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { sharedServer } from '../suites/shared-server.ts';

const host = '127.0.0.1';
const ignore = () => {};
const server = sharedServer({ tls: true });
beforeAll(async () => {
  await server.command('CONFIG', 'SET', 'tls-auth-clients', 'yes');
});

// A refused socket can emit two errors, and the clients listen for only one (docs/stack/adapters.md). This adds the
// listener for the second; an unhandled first error still fails the run. contract.isolated.test.ts checks Holdfast's
// own connections without it.
beforeAll(() => {
  const { connect } = nodeTls;
  const spy = vi.spyOn(nodeTls, 'connect').mockImplementation((...args) => {
    const socket = connect(...args);
    (socket as EventEmitter).once(errorMonitor, () => {
      if (socket.listenerCount('error') > 0) socket.on('error', ignore);
    });
    return socket;
  });
  return () => spy.mockRestore();
});

function ioredis(tls: object, options = {}): Redis {
  const client = new Redis({ host, port: server.port, tls, ...options });
  onTestFinished(() => client.disconnect());
  return client;
}

function nodeRedis(create: unknown, tls: object): object {
  const client = (create as typeof createClient)({ socket: { host, port: server.port, tls: true, ...tls } });
  client.on('error', ignore).connect().catch(ignore);
  onTestFinished(() => client.disconnect().catch(ignore));
  return client;
}

const CLIENTS: Record<string, (tls: object) => object> = {
  ioredis: (tls) => ioredis(tls).on('error', ignore),
  'ioredis without an error listener': (tls) => {
    const log = vi.spyOn(console, 'error').mockImplementation(ignore);
    onTestFinished(() => log.mockRestore());
    return ioredis(tls);
  },
  'ioredis that gives up': (tls) => ioredis(tls, { retryStrategy: () => null }).on('error', ignore),
  'ioredis Cluster': (tls) => {
    const client = new Cluster([{ host, port: server.port }], { redisOptions: { tls } });
    onTestFinished(() => client.disconnect());
    return client.on('error', ignore);
  },
  'node-redis 6': (tls) => nodeRedis(createClient, tls),
  'node-redis 5': (tls) => nodeRedis(createClient5, tls),
  'node-redis 4': (tls) => nodeRedis(createClient4, tls),
};

const messageOf = (call: Promise<unknown>) => call.then(String, (error: Error) => error.message);

describe.each(Object.entries(CLIENTS))('%s', (_, connect) => {
  test.each([
    ['an untrusted certificate', () => ({}), /certificate is not trusted.*self-signed/],
    ['a missing client certificate', () => ({ ca: server.tls?.ca }), /requires a (TLS )?client certificate/],
    ['the wrong host', () => ({ ca: server.tls?.ca, servername: 'other.test' }), /is for another host/],
  ])('names %s', async (_, tls, cause) => {
    await using holdfast = new Holdfast(connect(tls()), { prefix: false, commandTimeoutMs: 300 });
    // On a busy machine, the first handshake may take longer than a call.
    await eventually(async () => cause.test(await messageOf(holdfast.inspect('job'))));
    const lock = holdfast.lock('job');
    const calls = [lock.tryAcquire(), lock.acquire({ waitMs: 100 }), lock.acquire({ waitMs: 1_000 })];
    for (const message of await Promise.all(calls.map(messageOf))) expect(message).toMatch(cause);
  });
});

test('a quorum names the cause for each node', async () => {
  const clients = [1, 2, 3].map(() => ioredis({}).on('error', ignore));
  await using holdfast = new Holdfast(clients, { prefix: false, commandTimeoutMs: 300 });
  await eventually(async () => {
    expect(await messageOf(holdfast.lock('job').acquire({ waitMs: 500 }))).toMatch(
      /certificate is not trusted/,
    );
    return true;
  });
});

test('the cause is forgotten once the client has connected', async () => {
  const tls = {};
  const client = ioredis(tls).on('error', ignore);
  await using holdfast = new Holdfast(client, { prefix: false, commandTimeoutMs: 300 });
  await eventually(async () => /not trusted/.test(await messageOf(holdfast.inspect('job'))));
  const { ca, keyFile = '' } = server.tls ?? {};
  Object.assign(client.options.tls ?? {}, { ca, cert: ca, key: readFileSync(keyFile) });
  await eventually(() => holdfast.inspect('job'));
  server.stop();
  await eventually(async () => /no reply/.test(await messageOf(holdfast.inspect('job')))).finally(() =>
    server.cont(),
  );
});
