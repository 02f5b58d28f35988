/**
 * The library with all its scripts running in Lua 5.4. Each command of a script takes a round trip here,
 * which is too slow for the short leases of the contract.
 */
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually, startServers } from '../../../testkit/src/index.ts';
import type { Command } from '../../src/clients/client.ts';
import { fromIoredis, type Holdfast, type Lock } from '../../src/index.ts';
import { fresh } from '../suites/backend.ts';
import { backendOf, shared } from '../suites/backends.ts';
import { lua54On, sha1 } from './support/lua-54.ts';

const nodes = shared(async () => {
  const servers = await startServers(3, {});
  const connectors = servers.map(async (server) => {
    const evaluate = await lua54On(server);
    const bodies = new Map<string, string>();
    const execute = async ({ name, head = [], keys, tail = [] }: Command) => {
      if (!name.startsWith('EVAL')) return await server.command(name, ...head, ...keys, ...tail);
      const [script = ''] = head;
      if (name === 'EVAL') bodies.set(sha1(script), script);
      const body = name === 'EVAL' ? script : bodies.get(script);
      if (body === undefined) throw new Error('NOSCRIPT No matching script');
      return await evaluate(body, keys, tail);
    };
    // All clients of a server take turns, which keeps scripts atomic.
    let last: Promise<unknown> = Promise.resolve();
    const send = (command: Command) => {
      const reply = last.then(() => execute(command));
      last = reply.catch(() => {});
      return reply;
    };
    return () => {
      const redis = new Redis({ host: '127.0.0.1', port: server.port });
      const sendPair = (first: Command, second: Command) => [send(first), send(second)];
      return { redis, client: Object.assign(fromIoredis(redis), { send, sendPair }) };
    };
  });
  return {
    connectors: await Promise.all(connectors),
    shutdown: () => Promise.all(servers.map((server) => server.shutdown())),
  };
});

async function backend(serverCount: number) {
  const { connectors } = await nodes();
  return backendOf(async () => {
    const made = connectors.slice(0, serverCount).map((connect) => connect());
    const all = made.map(({ client }) => client);
    const end = async () => {
      for (const { redis } of made) redis.disconnect();
    };
    return { client: serverCount === 1 ? (all[0] as object) : all, end };
  });
}

async function pair(serverCount: number) {
  const { open, end } = await backend(serverCount);
  const options = { ttlMs: 600_000, waitMs: 45_000, commandTimeoutMs: 30_000 };
  const both = [await open(options), await open(options)] as const;
  onTestFinished(() => Promise.all(both.map((one) => one.close())).then(end));
  return both;
}

const KINDS = {
  lock: (one: Holdfast, name: string) => ({ target: one.lock(name), inspect: () => one.inspect(name) }),
  semaphore: (one: Holdfast, name: string) => {
    const target = one.semaphore(name, { limit: 1, slots: true });
    return { target, inspect: () => target.inspect() };
  },
  'read-write lock': (one: Holdfast, name: string) => {
    const lock = one.readWrite(name);
    return { target: lock.write, inspect: () => lock.inspect() };
  },
};

describe.each([1, 3])('on %i servers', (serverCount) => {
  // A quorum has no read-write lock.
  test.for(Object.entries(KINDS).slice(0, serverCount === 1 ? 3 : 2))(
    'a %s is renewed, inspected, handed off, and released by force',
    async ([kind, of]) => {
      const name = fresh(kind);
      const [one, two] = await pair(serverCount);
      const [here, there] = [of(one, name), of(two, name)];
      await here.target.use(() => {});
      const lease = await here.target.acquire();
      const waiting = there.target.acquire();
      await eventually(async () => (await here.inspect()).queueLength === 1, { withinMs: 45_000 });
      expect(await lease.renew()).toBe('renewed');
      expect(await lease.release()).toBe('released');
      const { fencingToken } = await waiting;
      expect(fencingToken).toBeGreaterThan(lease.fencingToken);
      const owner = kind === 'read-write lock' ? one.readWrite(name) : (here.target as Lock);
      expect(await owner.forceRelease(fencingToken)).toBe('released');
    },
  );
});

test('concurrent calls are batched', async () => {
  const [one] = await pair(1);
  const names = Array.from({ length: 40 }, () => fresh('batched'));
  expect(await Promise.all(names.map((name) => one.lock(name).use(() => name)))).toEqual(names);
});

test('transactions on a lock and on a set lose no update', async () => {
  const [one, two] = await pair(1);
  const [a, b, key] = [fresh('a'), fresh('b'), fresh('count')];
  const increment = (lock: Pick<Lock, 'transact'>) =>
    lock.transact([['GET', key]], ([count], tx) => {
      tx.write(['SET', key, Number(count) + 1]);
      return Number(count);
    });
  expect(await increment(one.all([a, b]))).toBe(0);
  expect((await Promise.all([increment(one.lock(a)), increment(two.lock(a))])).sort()).toEqual([1, 2]);
});

test('a deadlock is detected', async () => {
  const [one, two] = await pair(1);
  const [a, b] = [fresh('a'), fresh('b')];
  let holders = 0;
  const nested = (its: Holdfast, outer: string, inner: string) =>
    its.lock(outer).use(async () => {
      holders++;
      await eventually(() => holders === 2, { withinMs: 45_000 });
      return await its.lock(inner).use(() => 'ran');
    });
  const outcomes = [nested(one, a, b), nested(two, b, a)].map((call) => call.catch(({ name }) => name));
  expect((await Promise.all(outcomes)).sort()).toEqual(['DeadlockError', 'ran']);
});
