/** `transact()` on a healthy server: its round trips, its arguments, and the other options. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { aborted, type Cluster, eventually, startCluster } from '../../../../testkit/src/index.ts';
import {
  GuardedWriteError,
  Holdfast,
  type Lock,
  type LockSet,
  type Transaction,
} from '../../../src/index.ts';
import { type ClientName, clients, clusters } from '../../suites/clients.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { COOLDOWN_MS } from '../../suites/timeouts.ts';
import { instanceOf, ioredis, nodeRedis, open, several } from '../support/instance.ts';
import { allKeys, callsDuring, freshName, isFree, isHeldBy, queued } from '../support/server.ts';
import { describeClients } from '../support/tiers.ts';

const server = sharedServer();
const get = (key: string) => server.command('GET', key);

/** A lost update shows as a count that is too low. */
const increment = (lock: Lock | LockSet, key: string) =>
  lock.transact([['GET', key]], ([count], tx) => {
    tx.write(['SET', key, Number(count) + 1]);
    return Number(count) + 1;
  });

/** An instance that has been used, and that counts the scripts which it sends about `key`. */
async function counting(key: string) {
  const instance = ioredis(server.port);
  const lockOf = (count: number) => instance.holdfast.all(Array.from({ length: count }, () => freshName()));
  for (const count of [1, 2, 2]) await increment(lockOf(count), freshName('key'));
  await instance.holdfast.lock(freshName()).use((lease) => lease.guard([['GET', 'warm-up']]));
  await lockOf(2).use(() => {});
  const sent: string[][] = [];
  const send = instance.client.sendCommand.bind(instance.client);
  instance.client.sendCommand = (command, stream) => {
    const args = command.args.map(String);
    if (args.some((arg) => arg.includes(key))) sent.push(args);
    return send(command, stream);
  };
  return { ...instance, sent };
}

describeClients(Object.keys(clients) as ClientName[], (kind) => {
  test('passes the replies as the server sends them, writes, and resolves with the result', async () => {
    await using instance = await open(server.port, { kind });
    const [name, market, funds] = [freshName(), freshName('market'), freshName('funds')];
    await server.command('ZADD', market, 2.5, 'tea');
    await server.command('HSET', funds, 'ann', 10);
    for (const lock of [instance.holdfast.lock(name), instance.holdfast.all([name, freshName()])]) {
      const replies = await lock.transact(
        [
          ['ZSCORE', market, 'tea'],
          ['ZSCORE', market, 'coffee'],
          ['HGETALL', funds],
          ['ZCARD', market],
          { command: 'MGET', keys: [freshName('none'), freshName('none')] },
        ],
        async (all, { write }) => {
          write(['RPUSH', `${name}:log`, 'one'], ['RPUSH', `${name}:log`, 2]);
          write();
          write(['RPUSH', `${name}:log`, 'three']);
          return all;
        },
      );
      expect(replies).toEqual(['2.5', null, ['ann', '10'], 1, [null, null]]);
      expect(await server.command('LPOP', `${name}:log`, 9)).toEqual(['one', '2', 'three']);
      expect(await isFree(server, name)).toBe(true);
    }
  });
});

describe('round trips', () => {
  test.each([1, 3])('%i free locks take two', async (count) => {
    const key = freshName('key');
    await using instance = await counting(key);
    const names = Array.from({ length: count }, (_, i) => `${key}:lock:${i}`);
    const lock = count === 1 ? instance.holdfast.lock(`${key}:lock`) : instance.holdfast.all(names);
    expect(await increment(lock, key)).toBe(1);
    expect(instance.sent).toHaveLength(2);
    await lock.transact([], (_, tx) => tx.write(['INCR', key]));
    expect([instance.sent.length, await get(key)]).toEqual([4, '2']);
  });

  test('a set of one free lock takes two', async () => {
    const key = freshName('key');
    await using instance = await counting(key);
    await increment(instance.holdfast.all([`${key}:lock`, `${key}:lock`]), key);
    expect(instance.sent).toHaveLength(2);
  });

  test.each([
    ['a grant', 30_000, 2],
    // The request that confirms the offer has the reads.
    ['an offer', 60_000, 1],
  ])('after %s, the lock is held for two, and the second hands it on', async (_, ttlMs, most) => {
    const key = freshName('key');
    await using instance = await counting(key);
    await using other = await open(server.port);
    const name = `${key}:lock`;
    const first = await other.holdfast.lock(name).acquire();
    const waiting = increment(instance.holdfast.lock(name, { ttlMs }), key);
    await queued(server, name, 1);
    const next = other.holdfast.lock(name).acquire();
    await queued(server, name, 2);
    await server.command('SET', key, 41);
    await first.release();
    expect(await waiting).toBe(42);
    expect(await isHeldBy(server, await next)).toBe(true);
    const isAcquire = (args: string[]) => args.includes(String(ttlMs + COOLDOWN_MS));
    // The check that messages arrive names the lock, but not the key.
    const underTheLock = instance.sent.filter((args) => args.includes(key) && !isAcquire(args));
    expect(underTheLock.length).toBeLessThanOrEqual(most);
  });
});

test('a burst is batched, and each call gets its own replies or error', async () => {
  await using instance = await open(server.port, { commandTimeoutMs: 30_000 });
  const count = 400;
  async function scriptsOfBurst(): Promise<number> {
    const keys = Array.from({ length: count }, () => freshName('key'));
    await server.command('MSET', ...keys.flatMap((key, i) => [key, i === 7 ? 'text' : i]));
    let outcomes: unknown[] = [];
    const scripts = await callsDuring(server, ['evalsha', 'eval'], async () => {
      const calls = keys.map((key, i) => {
        // Some have more arguments than a batch can describe.
        const reads = Array.from({ length: i % 50 === 0 ? 100 : 1 }, () => ['GET', key] as const);
        return instance.holdfast.lock(freshName()).transact(reads, (replies, tx) => {
          tx.write(...reads.map(() => ['INCR', key]));
          return Number(replies.at(-1));
        });
      });
      outcomes = await Promise.all(calls.map((call) => call.catch(({ name }) => name)));
    });
    expect(outcomes).toEqual(keys.map((_, i) => (i === 7 ? 'GuardedWriteError' : i)));
    expect(await server.command('MGET', ...keys.slice(49, 52))).toEqual(['50', '150', '52']);
    return scripts;
  }
  // Until the shard probe has replied, calls are sent alone, so the first count depends on timing.
  await scriptsOfBurst();
  expect(await scriptsOfBurst()).toBeLessThan(count);
});

test('a write among the reads does not run while another holds the lock', async () => {
  await using instance = await open(server.port);
  const [name, key] = [freshName(), freshName('key')];
  await using _ = await instance.holdfast.lock(name).acquire();
  for (const lock of [instance.holdfast.lock(name), instance.holdfast.all([freshName('a'), name])])
    for (const waitMs of [0, 100])
      await expect(
        lock.transact([['INCR', key]], () => expect.unreachable(), { waitMs }),
      ).rejects.toMatchObject({
        code: 'HOLDFAST_ACQUIRE_TIMEOUT',
      });
  expect(await get(key)).toBeNull();
});

test.each([
  {},
  { localTurns: true },
  { reentrant: true },
  { cooldownMs: 5_000 },
  { minHoldMs: 1 },
  { renew: false },
])('no update is lost among locks, sets and use() with %j', async (options) => {
  await using instances = several(server.port, 3);
  const [name, other, key] = [freshName(), freshName(), freshName('key')];
  const calls = instances.all.flatMap(({ holdfast }) => {
    const lock = holdfast.lock(name, { waitMs: 60_000, ...options });
    const plain = () =>
      lock.use(async (lease) => {
        const count = Number(await get(key)) + 1;
        await lease.guard([['SET', key, count]]);
        return count;
      });
    const set = holdfast.all([lock, other], { waitMs: 60_000 });
    return [1, 2, 3].flatMap(() => [increment(lock, key), increment(set, key), plain()]);
  });
  expect((await Promise.all(calls)).sort((a, b) => a - b)).toEqual(calls.map((_, i) => i + 1));
});

describe.each(['a lock', 'a set'])('on %s', (kind) => {
  async function prepared(options = {}) {
    const instance = await open(server.port);
    const [name, key] = [freshName(), freshName('key')];
    const { holdfast } = instance;
    const first = freshName('first');
    const lock =
      kind === 'a lock' ? holdfast.lock(name, options) : holdfast.all([first, holdfast.lock(name, options)]);
    return { ...instance, name, first, key, lock };
  }

  test('writes nothing if the function throws, and releases', async () => {
    await using it = await prepared();
    const error = new Error('declined');
    const call = it.lock.transact([['GET', it.key]], async (_, tx) => {
      tx.write(['SET', it.key, 1]);
      throw error;
    });
    await expect(call).rejects.toBe(error);
    expect(await server.command('EXISTS', it.key, it.name, it.first)).toBe(0);
  });

  test.each([
    ['writes', [['SET', 'never', 1]]],
    ['does not write', []],
  ] as const)('rejects if another holder has the lock when a function that %s returns', async (_, writes) => {
    await using it = await prepared();
    let signal: AbortSignal | undefined;
    const call = it.lock.transact([], async (_, tx) => {
      signal = tx.signal;
      tx.write(...writes);
      await server.command('SET', it.name, 'hf1-another.one:99', 'PX', 60_000);
    });
    await expect(call).rejects.toMatchObject({ name: 'LeaseLostError', reason: 'lost', lockName: it.name });
    expect(signal?.aborted).toBe(true);
    expect([await server.command('EXISTS', 'never', it.first), await get(it.name)]).toEqual([
      0,
      'hf1-another.one:99',
    ]);
  });

  test('writes nothing after maxHoldMs, even while minHoldMs keeps the lease on the server', async () => {
    await using it = await prepared({ maxHoldMs: 300, minHoldMs: 60_000 });
    const call = it.lock.transact([], async (_, tx) => {
      tx.write(['SET', it.key, 1]);
      await aborted(tx.signal);
    });
    await expect(call).rejects.toMatchObject({ name: 'LeaseLostError', reason: 'max-hold' });
    expect(await get(it.key)).toBeNull();
  });

  test('keeps the lock taken for minHoldMs', async () => {
    await using it = await prepared({ minHoldMs: 60_000 });
    await increment(it.lock, it.key);
    expect([await get(it.key), await isFree(server, it.first)]).toEqual(['1', true]);
    expect(await get(it.name)).toMatch(/^hf1-nobody/);
    expect(await server.command('PTTL', it.name)).toBeGreaterThan(30_000);
  });

  test('neither writes nor frees the lock during its cooldown', async () => {
    await using it = await prepared({ cooldownMs: 60_000 });
    const call = it.lock.transact([], async (_, tx) => {
      tx.write(['SET', it.key, 1]);
      await server.command('PEXPIRE', it.name, 59_000);
    });
    await expect(call).rejects.toMatchObject({ name: 'LeaseLostError' });
    expect([await get(it.key), await isFree(server, it.name)]).toEqual([null, false]);
  });

  test('inside a reentrant lock, writes at its own end and leaves the lock held', async () => {
    await using it = await prepared({ reentrant: true });
    await it.holdfast.lock(it.name, { reentrant: true }).use(async (lease) => {
      expect([await increment(it.lock, it.key), await increment(it.lock, it.key)]).toEqual([1, 2]);
      expect([await isHeldBy(server, lease), await isFree(server, it.first)]).toEqual([true, true]);
    });
    expect([await get(it.key), await isFree(server, it.name)]).toEqual(['2', true]);
  });

  test('under a reentrant lock, rejects to overwrite a nested or parallel transaction', async () => {
    await using it = await prepared({ reentrant: true });
    const inner = it.holdfast.lock(it.name, { reentrant: true });
    const around = (key: string) =>
      it.lock.transact([['GET', it.key]], async ([count], tx) => {
        await increment(inner, key);
        tx.write(['SET', it.key, Number(count) + 100]);
      });
    await expect(around(it.key)).rejects.toThrow(`has written "${it.key}" since this one read it`);
    await around(freshName('unrelated'));
    expect(await get(it.key)).toBe('101');
    const parallel = await inner.use(() => Promise.allSettled([1, 2, 3].map(() => increment(inner, it.key))));
    expect(parallel.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected']);
    expect([await get(it.key), await isFree(server, it.name)]).toEqual(['102', true]);
  });

  test('fails at once if its function asks for the same lock', async () => {
    await using it = await prepared();
    const call = it.lock.transact([], () => increment(it.lock, it.key));
    await expect(call).rejects.toMatchObject({ name: 'DeadlockError' });
  });

  test('does not run the function if a read fails', async () => {
    await using it = await prepared();
    await server.command('RPUSH', it.key, 'a list');
    await expect(increment(it.lock, it.key)).rejects.toMatchObject({
      name: 'ServerRefusedError',
      reply: 'WRONGTYPE',
      message: expect.stringContaining('read 1 of 1 (GET) failed, so the function of transact() has not run'),
    });
    expect(await isFree(server, it.name)).toBe(true);
  });

  test('reports a failed write, applies the others, and releases', async () => {
    await using it = await prepared();
    const call = it.lock.transact([], (_, tx) => tx.write(['SET', it.key, 'a'], ['INCR', it.key]));
    await expect(call).rejects.toBeInstanceOf(GuardedWriteError);
    await expect(call).rejects.toThrow('command 2 of 2 (INCR) failed');
    expect([await get(it.key), await isFree(server, it.name)]).toEqual(['a', true]);
  });

  test('has increasing tokens, and the events of use()', async () => {
    await using it = await prepared();
    const events: string[] = [];
    for (const event of ['acquired', 'released', 'lost', 'warning'] as const)
      it.holdfast.on(
        event,
        (about) => void ('name' in about && about.name !== it.name ? 0 : events.push(event)),
      );
    const tokenOf = () =>
      it.lock.transact([['GET', it.key]], (_, tx) => {
        tx.write(['INCR', it.key]);
        return tx.fencingToken;
      });
    const first = await tokenOf();
    expect(events).toEqual(['acquired', 'released']);
    const between = await it.holdfast.lock(it.name).use(({ fencingToken }) => fencingToken);
    expect([first < between, between < (await tokenOf())]).toEqual([true, true]);
  });

  test("rejects the lock's own key, which is its name if the instance has no prefix", async () => {
    await using it = await prepared();
    await expect(increment(it.lock, it.name)).rejects.toThrow('is the key of the lock itself');
    const overwrite = it.lock.transact([], (_, tx) => tx.write(['SET', it.name, 1]));
    await expect(overwrite).rejects.toThrow('is the key of the lock itself');
    expect(await isFree(server, it.name)).toBe(true);
  });

  test('rejects bad arguments, and a write that comes too late', async () => {
    await using it = await prepared();
    const { lock, key } = it;
    await expect(lock.transact((() => {}) as never, () => {})).rejects.toThrow('expected a list of reads');
    await expect(lock.transact(['GET', key] as never, () => {})).rejects.toThrow('expected a list of reads');
    await expect(lock.transact([], undefined as never)).rejects.toThrow('expected a function');
    await expect(lock.transact([], () => {}, { wait: 1 } as never)).rejects.toThrow(TypeError);
    const writing = (...more: unknown[]) =>
      lock.transact([], (_, tx) => {
        tx.write(['SET', key, 1]);
        tx.write(...(more as never[]));
      });
    await expect(writing([['INCR', key]])).rejects.toThrow('spread it: tx.write(...commands)');
    await expect(writing(['SET', key, null])).rejects.toThrow('but "SET" has null');
    await expect(writing(['INCRBY', key, Number.NaN])).rejects.toThrow('has NaN as an argument');
    await expect(writing(...Array(40_000).fill(['INCR', key]))).rejects.toThrow(RangeError);
    const kept: Transaction = await lock.transact([], (_, tx) => tx);
    expect(() => kept.write(['SET', key, 1])).toThrow('has already settled');
    expect(await server.command('EXISTS', key, it.name)).toBe(0);
  });
});

test('takes over a lease with the same identifier, whose transaction then writes nothing', async () => {
  await using instances = several(server.port, 2);
  const [name, key] = [freshName(), freshName('key')];
  const [older, newer] = instances.all.map(({ holdfast }) => holdfast.lock(name));
  const options = { identifier: 'a-worker-of-its-own' };
  const call = older?.transact(
    [['GET', key]],
    async (_, tx) => {
      tx.write(['SET', key, 'older']);
      await server.command('SET', key, 'between');
      await newer?.transact([['GET', key]], ([text], { write }) => write(['SET', key, `${text}!`]), options);
    },
    options,
  );
  await expect(call).rejects.toMatchObject({ name: 'LeaseLostError' });
  expect(await get(key)).toBe('between!');
});

test('needs locks on one real server, and says so before it acquires', async () => {
  await using instance = await open(server.port);
  await using nodes = several(server.port, 3);
  await using quorum = new Holdfast(
    nodes.all.map(({ client }) => client),
    { prefix: false },
  );
  const mixed = instance.holdfast.all([freshName(), instance.holdfast.semaphore(freshName(), { limit: 2 })]);
  for (const lock of [Holdfast.inMemory().lock('a'), quorum.lock('a'), quorum.all(['a', 'b']), mixed])
    await expect(increment(lock, 'key')).rejects.toThrow('transact: expected locks on one server');
});

test("adds the client's key prefix to the commands, but not the instance's", async () => {
  await using instance = ioredis(server.port, { prefix: 'lock' }, { keyPrefix: 'app:' });
  const key = freshName('key');
  await server.command('SET', `app:${key}`, 6);
  await increment(instance.holdfast.lock(freshName()), key);
  expect(await get(`app:${key}`)).toBe('7');
});

test.each([
  ['ioredis', ioredis, {}],
  ['node-redis', nodeRedis, {}],
  ['ioredis and localTurns', ioredis, { localTurns: true }],
])('adds the key prefix to every key of a command, with %s', async (_, connect, options) => {
  const keyPrefix = `${freshName('app')}:`;
  await using instance = connect(server.port, {}, { keyPrefix });
  const lock = instance.holdfast.lock('keys', options);
  await lock.transact([], (_, tx) =>
    tx.write(
      ['mset', 'a', 'x', 'b', 'y'],
      ['BITOP', 'OR', 'bits', 'a', 'b'],
      ['ZADD', 'one', 1, 'first'],
      ['ZADD', 'two', 2, 'second'],
      ['ZUNIONSTORE', 'both', 2, 'one', 'two'],
      ['RENAME', 'two', 'other'],
      { command: 'COPY', keys: ['a', 'c'] },
    ),
  );
  const reads = [
    ['MGET', 'a', 'b', 'c', 'bits'],
    ['ZUNION', 2, 'one', 'other'],
    { command: 'ZDIFF', keys: [], args: [2, 'both', 'one'] },
    ['OBJECT', 'ENCODING', 'a'],
  ];
  expect(await lock.transact(reads, (replies) => replies)).toEqual([
    ['x', 'y', 'x', 'y'],
    ['first', 'second'],
    ['second'],
    'embstr',
  ]);
  const written = ['a', 'b', 'c', 'bits', 'one', 'other', 'both'];
  expect(await server.command('EXISTS', ...written.map((key) => keyPrefix + key))).toBe(written.length);
});

test('adds no key prefix to a channel, like the client', async () => {
  await using instance = ioredis(server.port, {}, { keyPrefix: 'app:' });
  await using subscriber = ioredis(server.port);
  const channel = freshName('changes');
  await subscriber.client.subscribe(channel, `app:${channel}`);
  const message = once(subscriber.client, 'message');
  await instance.holdfast.lock(freshName()).transact([], (_, tx) => tx.write(['PUBLISH', channel, 'new']));
  expect(await message).toEqual([channel, 'new']);
});

test("rejects the lock's own key among a command's later keys", async () => {
  await using instance = await open(server.port);
  const name = freshName();
  const call = instance.holdfast
    .lock(name)
    .transact([], (_, tx) => tx.write(['DEL', freshName('key'), name]));
  await expect(call).rejects.toThrow('is the key of the lock itself');
});

test('rejects `keys` that would be sent in the place of other arguments, before any write', async () => {
  await using instance = await open(server.port);
  const key = freshName('key');
  const call = instance.holdfast
    .lock(freshName())
    .transact([], (_, tx) => tx.write(['SET', key, 1], { command: 'MSET', keys: ['a', 'b'], args: [1, 2] }));
  await expect(call).rejects.toThrow('"b" would not be a key of "MSET"');
  expect(await get(key)).toBeNull();
});

test.each<[string, (lock: Lock) => Promise<unknown>]>([
  ['transact()', (lock) => increment(lock, 'count')],
  ['guard()', (lock) => lock.use((lease) => lease.guard([['INCR', 'count']]))],
  [
    'guard() under a lease that expires',
    async (lock) => {
      const lease = await lock.acquire({ renew: false, ttlMs: 600_000 });
      await lease.guard([['INCR', 'count']]);
      await lease.renew(100);
      await aborted(lease.signal);
    },
  ],
])('%s leaves nothing for longer than the fence', async (_, work) => {
  await using instance = await open(server.port);
  const name = freshName();
  await work(instance.holdfast.lock(name));
  const keys = (await allKeys(server)).filter((key) => key.includes(`{${name}}`) && !key.includes(':fence:'));
  expect(keys).toHaveLength(1);
  await eventually(async () => Number(await server.command('PTTL', keys[0] ?? '')) <= 300_000);
});

describe('in a Cluster', { tags: ['extended'] }, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster();
  }, 60_000);
  afterAll(() => cluster.shutdown());

  test.each(Object.keys(clusters))('%s: locks and keys of one slot only', async (kind) => {
    const made = await clusters[kind]?.(cluster.ports);
    if (made === undefined) throw new Error(`no client ${kind}`);
    await using instance = instanceOf(made);
    const { holdfast } = instance;
    const [a, b, key] = ['a', 'b', 'count'].map((what) => `{bank}:${what}:${kind}`) as [
      string,
      string,
      string,
    ];
    const counts = [1, 2, 3].flatMap(() => [
      increment(holdfast.lock(a), key),
      increment(holdfast.all([a, b]), key),
    ]);
    expect((await Promise.all(counts)).sort()).toEqual([1, 2, 3, 4, 5, 6]);
    const elsewhere = 'transact: "pears" is not in the slot of the lock';
    await expect(increment(holdfast.lock(a), 'pears')).rejects.toThrow(elsewhere);
    await expect(holdfast.lock(a).transact([], (_, tx) => tx.write(['INCR', 'pears']))).rejects.toThrow(
      elsewhere,
    );
    await expect(increment(holdfast.all([a, 'pears']), key)).rejects.toThrow(
      'is not in the slot of the lock',
    );
    await expect(holdfast.lock(a).transact([['MGET', key, 'pears']], () => {})).rejects.toThrow(elsewhere);
    expect(await increment(holdfast.lock(a), key)).toBe(7);
    // The number of keys must not be taken for a key of another slot.
    expect(await holdfast.lock(a).transact([['ZUNION', 1, '{bank}:none']], ([all]) => all)).toEqual([]);
  });
});
