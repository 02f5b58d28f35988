/** Behind a sharding proxy, `transact` and `guard()` reach the shard that has the data, or write nothing. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasTwemproxy, type RedisProcess, startServers, startTwemproxy } from '../../../testkit/src/index.ts';
import { recogniseClient } from '../../src/clients/index.ts';
import { Holdfast, type HoldfastOptions } from '../../src/index.ts';
import { keySlot, tagOfSlot } from '../../src/protocol/hash-slot.ts';
import { KINDS } from '../behaviour/support/instance.ts';
import { fresh } from '../suites/backend.ts';
import { clients } from '../suites/clients.ts';
import { PATIENT } from '../suites/timeouts.ts';

/** What each client needs to connect to twemproxy at all. */
const OPTIONS = {
  'ioredis 6': { protocol: 2, enableReadyCheck: false, disableClientInfo: true },
  'node-redis 6': { RESP: 2, disableClientInfo: true },
};

/** Ways to add 1 to a key under the lock `name`. */
const INCREMENTS = Object.entries<(holdfast: Holdfast, name: string, key: string) => Promise<unknown>>({
  transact: (holdfast, name, key) =>
    holdfast.lock(name).transact([['GET', key]], ([count], tx) => tx.write(['SET', key, Number(count) + 1])),
  'transact without reads': (holdfast, name, key) =>
    holdfast.lock(name).transact([], (_, tx) => tx.write(['INCR', key])),
  'transact on two locks': (holdfast, name, key) =>
    holdfast.all([name, `${name}:other`]).transact([], (_, tx) => tx.write(['INCR', key])),
  'guard()': (holdfast, name, key) => holdfast.lock(name).use((lease) => lease.guard([['INCR', key]])),
});

describe.skipIf(!hasTwemproxy()).each(KINDS)('%s behind twemproxy', (kind) => {
  let servers: RedisProcess[];
  beforeAll(async () => {
    servers = await startServers(2, {});
  });
  afterAll(() => Promise.all(servers.map((one) => one.shutdown())));

  async function open(hashTags: boolean, shards = servers, options?: Partial<HoldfastOptions>) {
    const proxy = await startTwemproxy(shards, { hashTags });
    const { client, end } = await clients[kind]({ port: proxy.port }, OPTIONS[kind]);
    const holdfast = new Holdfast(client, { ...PATIENT, prefix: 'lock', ...options }).on('warning', () => {});
    onTestFinished(() => holdfast.close().then(end).then(proxy.shutdown));
    const get = (key: string) => recogniseClient(client).send({ name: 'GET', keys: [key] });
    return { holdfast, get };
  }

  const copiesOf = (key: string) => Promise.all(servers.map((server) => server.command('EXISTS', key)));

  describe.each(INCREMENTS)('%s', (_, increment) => {
    test('is refused if the proxy ignores hash tags', async () => {
      const { holdfast } = await open(false);
      const name = `{${fresh('account')}}`;
      await expect(increment(holdfast, name, `${name}:count`)).rejects.toThrow('ignores hash tags');
      expect(await copiesOf(`${name}:count`)).toEqual([0, 0]);
      expect(await holdfast.inspect(name)).toMatchObject({ state: 'free' });
    });

    test('needs the tag of its lock, even for a key that a Cluster would have in the same slot', async () => {
      const { holdfast } = await open(true);
      const name = `{${fresh('account')}}`;
      for (const key of [fresh('count'), `{${tagOfSlot(keySlot(name))}}:count`]) {
        await expect(increment(holdfast, name, key)).rejects.toThrow('behind a sharding proxy put the same');
        expect(await copiesOf(key)).toEqual([0, 0]);
      }
    });

    test('needs the tag of a prefix that has one, unless there is only one shard', async () => {
      const { holdfast, get } = await open(true, servers, { prefix: '{bank}' });
      const key = fresh('count');
      await expect(increment(holdfast, fresh('account'), key)).rejects.toThrow('put the same {tag}');
      expect(await copiesOf(key)).toEqual([0, 0]);
      await increment(holdfast, fresh('account'), `{bank}:${key}`);
      expect(await get(`{bank}:${key}`)).toBe('1');
      const single = await open(true, servers.slice(0, 1), { prefix: '{bank}' });
      await increment(single.holdfast, fresh('account'), key);
      expect(await single.get(key)).toBe('1');
    });

    test('writes where the application reads, with that tag', async () => {
      const { holdfast, get } = await open(true);
      for (let i = 0; i < 10; i++) {
        const name = `{${fresh(`${i}:account`)}}`;
        await increment(holdfast, name, `${name}:count`);
        await increment(holdfast, name, `${name}:count`);
        expect(await get(`${name}:count`)).toBe('2');
      }
    });

    test('needs no tag if there is only one shard', async () => {
      const { holdfast, get } = await open(false, servers.slice(0, 1));
      const key = fresh('count');
      await increment(holdfast, fresh('account'), key);
      expect(await get(key)).toBe('1');
    });
  });

  test('a function never sees the reads of a wrong shard', async () => {
    const { holdfast } = await open(false);
    const fn = vi.fn();
    await expect(holdfast.lock('{a}').transact([['GET', '{a}:count']], fn)).rejects.toThrow(TypeError);
    expect(fn).not.toHaveBeenCalled();
  });

  test('nothing is written while a dead shard keeps the probe from telling', async () => {
    const [dying] = (await startServers(1, {})) as [RedisProcess];
    onTestFinished(() => dying.shutdown());
    const [alive] = servers as [RedisProcess];
    const { holdfast } = await open(false, [alive, dying], { commandTimeoutMs: 3_000 });
    let lease = await holdfast.lock(`{${fresh('0')}}`).acquire();
    for (let i = 1; (await alive.command('EXISTS', `lock:${lease.name}`)) === 0; i++) {
      await lease.release();
      lease = await holdfast.lock(`{${fresh(String(i))}}`).acquire();
    }
    await dying.shutdown();
    const key = `${lease.name}:count`;
    await expect(lease.guard([['INCR', key]])).rejects.toThrow();
    expect(await alive.command('EXISTS', key)).toBe(0);
  });
});
