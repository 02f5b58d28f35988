/** Which clients Holdfast accepts, and the errors for the others. */
import { inspect } from 'node:util';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { ioredis, nodeRedis } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName, keysLeft, queued } from '../support/server.ts';
import { describeUnconnected } from '../support/tiers.ts';
import { errorOf, settled } from '../support/time.ts';

let server: RedisProcess;
let locked: RedisProcess;
beforeAll(async () => {
  [server, locked] = await Promise.all([startServer(), startServer({ password: 'right' })]);
});
afterAll(async () => {
  await Promise.all([server.shutdown(), locked.shutdown()]);
});

afterEach(async () => {
  for (const one of [server, locked]) expect(await keysLeft(one)).toEqual([]);
});

describe('the client argument', () => {
  test.each([
    { what: 'nothing', client: undefined, says: /^client: it is undefined; pass a connected client of / },
    { what: 'null', client: null, says: /^client: it is null; pass a connected client/ },
    {
      what: 'an address',
      client: 'redis://localhost',
      says: /^client: it is a string; create a client for that address first/,
    },
    { what: 'a URL', client: new URL('redis://localhost'), says: /^client: it is a URL; create a client/ },
    {
      what: 'a class',
      client: Redis,
      says: /^client: it is a class or function \(Redis\); create an instance first, then pass /,
    },
    { what: 'a promise', client: Promise.resolve(), says: /^client: it is a promise; await it first/ },
    { what: 'an empty object', client: {}, says: /^client: it is an object, not a supported client; pass / },
    {
      what: 'options',
      client: { host: 'localhost', port: 6379 },
      says: /^client: it is an object, not a supported client/,
    },
    {
      what: 'a Map',
      client: new Map(),
      says: /^client: it is an object of class Map, not a supported client/,
    },
    {
      what: 'a mock',
      client: { call: vi.fn(), duplicate: vi.fn(), pipeline: vi.fn() },
      says: /^client: this looks like a mock/,
    },
    {
      what: 'the library',
      client: { Redis, default: Redis },
      says: /^client: it is the library, not a client/,
    },
    { what: 'an empty list', client: [], says: /^clients: the list is empty; pass clients .* of 3 or 5/ },
  ])('$what: the error says what to pass', async ({ client, says }) => {
    const thrown = await errorOf(() => new Holdfast(client as never, { prefix: false }));
    expect(thrown).toBeInstanceOf(TypeError);
    expect(thrown.message).toMatch(says);
    expect(thrown.message).toMatch(/ioredis/);
    expect(thrown.code).toBe('ERR_HOLDFAST_CLIENT');
  });

  const CLOSED = [
    {
      what: 'an ioredis client after quit',
      says: /the ioredis client is closed; pass one that is open/,
      async client() {
        const raw = new Redis(server.port);
        await raw.quit();
        if (raw.status !== 'end') await new Promise((resolve) => raw.once('end', resolve));
        return raw;
      },
    },
    {
      what: 'an ioredis client after disconnect',
      says: /the ioredis client is closed; pass one that is open/,
      async client() {
        const raw = new Redis(server.port);
        await raw.ping();
        raw.disconnect();
        await new Promise((resolve) => raw.once('end', resolve));
        return raw;
      },
    },
    {
      what: 'a node-redis client after destroy',
      says: /the node-redis client is closed; pass one that is open/,
      async client() {
        const raw = createClient({ url: server.url });
        await raw.connect();
        raw.destroy();
        return raw;
      },
    },
    {
      what: 'a node-redis client that never connected',
      says: /the node-redis client is not connected; call its connect\(\) first/,
      client: async () => createClient({ url: server.url }),
    },
    {
      what: 'a quorum whose clients never connected',
      says: /the node-redis client is not connected/,
      client: async () =>
        [1, 2, 3].map((n) => createClient({ socket: { path: `${server.dir}/${n}.sock`, tls: false } })),
    },
  ];
  test.each(CLOSED)('$what: every call fails immediately', async ({ client, says }) => {
    await using holdfast = new Holdfast(await client(), { prefix: false });
    const lock = holdfast.lock(freshName());
    const calls = [
      () => lock.acquire({ waitMs: 60_000 }),
      () => lock.tryAcquire(),
      () => lock.use(() => expect.unreachable()),
      () => holdfast.inspect(lock.name),
    ];
    for (const call of calls) {
      const thrown = await errorOf(call);
      expect(thrown).toMatchObject({ name: 'ClosedError', code: 'HOLDFAST_CLOSED', lockName: lock.name });
      expect(thrown).toHaveProperty('reason', 'client');
      expect(thrown.message).toMatch(says);
    }
    await holdfast.close();
    for (const call of calls) expect(await errorOf(call)).toHaveProperty('reason', 'shutdown');
  });

  describeUnconnected(({ name, open }) => {
    test('closing the client ends a held lease, and a wait at its next poll', async () => {
      paceClock(server);
      const instance = await open(server.port);
      await using other = ioredis(server.port);
      const lock = instance.holdfast.lock(freshName());
      const foreign = await other.holdfast.lock(freshName()).acquire();
      const lease = await lock.acquire();
      const waiting = settled(() => instance.holdfast.lock(foreign.name).acquire({ waitMs: 60_000 }));
      await queued(server, foreign.name, 1);
      const raw = instance.client as Record<'destroy' | 'close' | 'disconnect', () => void>;
      if (name === 'node-redis') raw.destroy();
      else if (name === 'GLIDE') raw.close();
      else raw.disconnect();
      await expect(lease.release()).rejects.toMatchObject({ name: 'ClosedError', reason: 'client' });
      const { ms, result } = await waiting;
      expect(result).toMatchObject({ status: 'rejected', reason: { name: 'ClosedError', reason: 'client' } });
      expect(ms).toBeLessThan(1_500);
      await foreign.release();
      await instance[Symbol.asyncDispose]();
      await server.command('FLUSHALL');
    });
  });

  test('a node-redis client that is connected after the lock was made works', async () => {
    const raw = createClient({ url: server.url });
    await using holdfast = new Holdfast(raw, { prefix: false });
    const lock = holdfast.lock(freshName());
    await expect(lock.acquire()).rejects.toThrow(/not connected/);
    await raw.connect();
    expect(await lock.use((lease) => lease.name)).toBe(lock.name);
    await holdfast.close();
    raw.destroy();
    await server.command('FLUSHALL');
  });
});

describe('a server that refuses the password', () => {
  test.each([
    { name: 'ioredis, wrong', open: () => ioredis(locked.port, {}, { password: 'wr0ng-secret' }) },
    { name: 'ioredis, none', open: () => ioredis(locked.port) },
    { name: 'node-redis, wrong', open: () => nodeRedis(locked.port, {}, { password: 'wr0ng-secret' }) },
    { name: 'node-redis, none', open: () => nodeRedis(locked.port) },
  ])('$name: every call fails promptly, without leaking a secret', async ({ open }) => {
    paceClock(locked);
    await using instance = open();
    const lock = instance.holdfast.lock(freshName(), { waitMs: 20_000 });
    for (const call of ['acquire', 'tryAcquire'] as const) {
      const { ms, result } = await settled(() => lock[call]());
      expect(result.status).toBe('rejected');
      const { reason } = result as PromiseRejectedResult;
      expect(ms).toBeLessThan(1_000);
      expect(reason.name).toMatch(/^(ServerRefusedError|ClosedError|ConnectionError)$/);
      expect(reason.message).toMatch(/password|connect\(\)/);
      expect(inspect(reason, { depth: 10, showHidden: true })).not.toContain('wr0ng-secret');
    }
  });
});
