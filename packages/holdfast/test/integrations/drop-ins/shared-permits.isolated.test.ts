/** redis-semaphore and its drop-in count each other's permits, as they must while an import changes. */
import { Cluster as ClusterClient } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  type Cluster,
  eventually,
  keySlot,
  startCluster,
  startServers,
} from '../../../../testkit/src/index.ts';
import { ConnectionError, Holdfast } from '../../../src/index.ts';
import { ioredis } from '../../behaviour/support/instance.ts';
import { type Any, ORIGINALS, OURS, permitOf, useWorlds } from './support.ts';

const [original, dropIn] = [ORIGINALS.semaphore, OURS.semaphore];
const LONG = 600_000;
const DAY = 86_400_000;
const newWorld = useWorlds();

describe.each([1, 3])('on %i server(s)', (count) => {
  describe.each([
    ['the original', original, dropIn],
    ['the drop-in', dropIn, original],
  ])('while %s holds permits', (_, first, second) => {
    test.each([undefined, 2])('the other gets only the rest, with a weight of %s', async (weight) => {
      await using world = await newWorld(count);
      const of = (library: Any) => permitOf(library, world.clients, 'api', 2 * (weight ?? 1), { weight });
      const held = of(first);
      const got = [await held.tryAcquire(), await of(second).tryAcquire()];
      await world.idle();
      got.push(await of(second).tryAcquire(), await of(first).tryAcquire());
      await held.release();
      await world.idle();
      expect([...got, await of(second).tryAcquire()]).toEqual([true, true, false, false, true]);
    });

    test('the other waits for their release', async () => {
      await using world = await newWorld(count);
      const held = permitOf(first, world.clients, 'api', 1);
      await held.acquire();
      const waiter = permitOf(second, world.clients, 'api', 1, {
        acquireAttemptsLimit: Infinity,
        acquireTimeout: LONG,
      });
      const waiting = waiter.acquire();
      expect(await permitOf(second, world.clients, 'api', 1).tryAcquire()).toBe(false);
      expect(waiter.isAcquired).toBe(false);
      await held.release();
      await waiting;
    });
  });

  test('a renewal restores the record of a permit, also in another object', async () => {
    await using world = await newWorld(count);
    const of = (library: Any, options?: object) => permitOf(library, world.clients, 'api', 1, options);
    const isCounted = async () => {
      await world.idle();
      return (await world.redis.zcard('semaphore:api')) === 1;
    };
    const forget = () =>
      world.idle().then(() => Promise.all(world.clients.map((one) => one.del('semaphore:api'))));
    const holder = of(dropIn, { identifier: 'job', refreshInterval: 20 });
    await holder.acquire();
    await forget();
    await eventually(isCounted);
    holder.stopRefresh();
    await forget();
    await of(dropIn, { identifier: 'job', acquiredExternally: true }).acquire();
    expect([await isCounted(), await of(original).tryAcquire()]).toEqual([true, false]);
  });

  test('a permit that another object releases is free, although its holder still renews it', async () => {
    await using world = await newWorld(count);
    const of = (library: Any, options?: object) => permitOf(library, world.clients, 'api', 1, options);
    const lost = Promise.withResolvers();
    await of(dropIn, { identifier: 'job', refreshInterval: 20, onLockLost: lost.resolve }).acquire();
    await of(dropIn, { identifier: 'job', acquiredExternally: true }).release();
    await lost.promise;
    await world.idle();
    expect(await of(original).tryAcquire()).toBe(true);
  });

  test('a permit that nobody renews expires for the original too', async () => {
    await using world = await newWorld(count);
    const options = { lockTimeout: 300, refreshInterval: 0 };
    await permitOf(dropIn, world.clients, 'api', 1, options).acquire();
    await eventually(() => permitOf(original, world.clients, 'api', 1, options).tryAcquire());
  });

  test('an acquire that is turned away keeps no lease', async () => {
    await using world = await newWorld(count);
    await permitOf(original, world.clients, 'api', 1).acquire();
    expect(await permitOf(dropIn, world.clients, 'api', 1).tryAcquire()).toBe(false);
    await world.idle();
    await using holdfast = new Holdfast(world.clients, { prefix: false });
    expect(await holdfast.semaphore('holdfast-semaphore:api').inspect()).toMatchObject({ held: 0 });
  });

  test("without the original's permits, an operator can raise the limit", async () => {
    await using world = await newWorld(count);
    const take = () => permitOf(dropIn, world.clients, 'api', 1).tryAcquire();
    await take();
    await using holdfast = new Holdfast(world.clients, { prefix: false });
    await holdfast.semaphore('holdfast-semaphore:api').setLimit(2);
    await world.idle();
    expect([await take(), await take()]).toEqual([true, false]);
  });

  test("a Redis user may lack the original's key, and that key may have another type", async () => {
    await using world = await newWorld(count);
    await using narrow = await world.restrictedTo('+@all ~holdfast:* ~holdfast-semaphore:* &*');
    await Promise.all(world.clients.map((client) => client.set('semaphore:b', 'mine')));
    for (const permit of [
      permitOf(dropIn, narrow.clients, 'a', 1),
      permitOf(dropIn, world.clients, 'b', 1),
    ]) {
      await permit.acquire();
      await permit.release();
    }
    expect(await world.redis.get('semaphore:b')).toBe('mine');
  });
});

test("the original's permits outlast a day if their lockTimeout does", async () => {
  await using world = await newWorld();
  const of = (library: Any) => permitOf(library, world.clients, 'api', 2, { lockTimeout: 7 * DAY });
  await of(original).acquire();
  // The score is the time of the last renewal, so this one is now two days old.
  const [member = ''] = await world.redis.zrange('semaphore:api', '0', '0');
  await world.redis.zincrby('semaphore:api', -2 * DAY, member);
  const got = [await of(dropIn).tryAcquire(), await of(dropIn).tryAcquire(), await of(original).tryAcquire()];
  expect(got).toEqual([true, false, false]);
  expect(await world.redis.pttl('semaphore:api')).toBeGreaterThan(6 * DAY);
});

test("Holdfast's own semaphore stays intact if it has the original's key", async () => {
  await using world = await newWorld();
  await using holdfast = new Holdfast(world.redis, { prefix: 'semaphore' });
  const own = holdfast.semaphore('api', { limit: 5 });
  await own.setLimit(1);
  await using _held = await own.acquire();
  const permit = permitOf(dropIn, world.clients, 'api', 5);
  await permit.acquire();
  await permit.release();
  expect(await own.inspect()).toMatchObject({ held: 1, operatorLimit: { limit: 1 } });
});

test('nobody can take up the lease of an acquire that the original may yet turn away', async () => {
  await using world = await newWorld();
  await permitOf(original, world.clients, 'api', 1).acquire();
  const [sent, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { sendCommand } = world.redis;
  await using slow = await world.restrictedTo('+@all ~* &*');
  slow.redis.sendCommand = (command, ...rest) => {
    if (!command.args.includes('acquire')) return sendCommand.call(slow.redis, command, ...rest);
    sent.resolve();
    return resumed.promise.then(() => sendCommand.call(slow.redis, command, ...rest));
  };
  const trying = permitOf(dropIn, slow.clients, 'api', 1, { identifier: 'job' }).tryAcquire();
  await sent.promise;
  const external = permitOf(dropIn, world.clients, 'api', 1, { identifier: 'job', acquiredExternally: true });
  expect(await external.tryAcquire()).toBe(false);
  resumed.resolve();
  expect(await trying).toBe(false);
});

test('a heavy permit stores nothing for each unit of its weight, and a mutex stores nothing more', async () => {
  await using world = await newWorld();
  await permitOf(dropIn, world.clients, 'bytes', 1e6, { weight: 100_000 }).acquire();
  await new dropIn.Mutex(world.redis, 'job', { refreshInterval: 0 }).acquire();
  expect((await world.keys()).filter((key) => !key.startsWith('holdfast'))).toEqual(['mutex:job']);
});

test('a link whose two round trips outlast lockTimeout still gets a valid permit', async () => {
  await using world = await newWorld();
  const warm = permitOf(dropIn, world.clients, 'api', 1);
  await warm.acquire().then(() => warm.release());
  world.delayReplies(200);
  const permit = permitOf(dropIn, world.clients, 'api', 1, { lockTimeout: 350, refreshInterval: 0 });
  expect([await permit.tryAcquire(), permit.isAcquired]).toEqual([true, true]);
});

describe("in a Cluster whose node of the original's key is frozen", () => {
  let cluster: Cluster;
  let client: ClusterClient;
  let names = 0;
  beforeAll(async () => {
    cluster = await startCluster({ masters: 2, replicasPerMaster: 0 });
    client = new ClusterClient(cluster.ports.map((port) => ({ host: '127.0.0.1', port })));
  });
  afterAll(async () => {
    client?.disconnect();
    await cluster?.shutdown();
  });

  /** Finds a name whose two keys are on different nodes. */
  async function splitName() {
    const nodeOf = (key: string) => cluster.nodeForSlot(keySlot(key));
    for (;;) {
      const name = `api${++names}`;
      const { server } = await nodeOf(`semaphore:${name}`);
      if (server === (await nodeOf(`holdfast-semaphore:${name}`)).server) continue;
      const of = (library: Any, options?: object) => permitOf(library, [client], name, 1, options);
      const warm = of(dropIn);
      await warm.acquire().then(() => warm.release());
      onTestFinished(() => server.cont());
      const isFreeAgain = async () => {
        server.cont();
        await eventually(async () => (await client.exists(`semaphore:${name}`)) === 0);
        return await of(dropIn).tryAcquire();
      };
      return { name, server, of, isFreeAgain };
    }
  }

  test('an acquire ends at acquireTimeout, and leaves nothing behind', async () => {
    const { server, of, isFreeAgain } = await splitName();
    server.stop();
    const call = of(dropIn, { acquireTimeout: 100, acquireAttemptsLimit: Infinity }).acquire();
    await expect(call).rejects.toBeInstanceOf(dropIn.TimeoutError);
    await expect(call).rejects.toMatchObject({ cause: expect.any(ConnectionError) });
    expect(await isFreeAgain()).toBe(true);
  });

  test('an acquire ends at its signal, and leaves nothing behind', async () => {
    const { name, server, of, isFreeAgain } = await splitName();
    server.stop();
    const controller = new AbortController();
    const call = of(dropIn, { acquireTimeout: Infinity }).acquire(controller.signal);
    const node = client.nodes().find(({ options }) => options.port === server.port);
    await eventually(() =>
      node?.commandQueue.toArray().some(({ command }) => command.args.includes(`semaphore:${name}`)),
    );
    controller.abort(new Error('stop'));
    await expect(call).rejects.toThrow('stop');
    expect(await isFreeAgain()).toBe(true);
  });

  test('a permit is renewed and released all the same', async () => {
    const { name, server, of, isFreeAgain } = await splitName();
    const permit = of(dropIn, { refreshInterval: 10 });
    await permit.acquire();
    server.stop();
    const leases = new Set<string>();
    await eventually(
      async () => leases.add(String(await client.dumpBuffer(`holdfast-semaphore:${name}`))).size > 5,
    );
    const node = client.nodes().find(({ options }) => options.port === server.port);
    expect(node?.commandQueue.toArray().filter(({ command }) => command.name === 'evalsha')).toHaveLength(1);
    expect(permit.isAcquired).toBe(true);
    await permit.release();
    expect(await isFreeAgain()).toBe(true);
  });
});

describe('over a quorum with a frozen node', () => {
  async function quorum() {
    const servers = await startServers(3, {});
    const instances = servers.map(({ port }) => ioredis(port));
    onTestFinished(async () => {
      for (const server of servers) server.cont();
      await Promise.all(instances.map((one) => one[Symbol.asyncDispose]()));
      await Promise.all(servers.map((server) => server.shutdown()));
    });
    const clients = instances.map(({ client }) => client);
    const warm = permitOf(dropIn, clients, 'warm', 1);
    await warm.acquire().then(() => warm.release());
    await Promise.all(clients.map((client) => client.ping()));
    return {
      clients,
      frozen: servers[2] as (typeof servers)[number],
      behind: clients[2] as (typeof clients)[number],
    };
  }

  test('that node is owed a bounded number of records, and has none once it has caught up', {
    meta: { warnings: ['HOLDFAST_NODE_FAILING'] },
  }, async () => {
    const { clients, frozen, behind } = await quorum();
    frozen.stop();
    for (let i = 0; i < 120; i++) {
      const permit = permitOf(dropIn, clients, `tenant${i}`, 1);
      await permit.acquire().then(() => permit.release());
    }
    const owed = behind.commandQueue
      .toArray()
      .filter(({ command }) => /^semaphore:/.test(String(command.args[2])));
    expect(owed.length).toBeGreaterThan(0);
    expect(owed.length).toBeLessThan(100);
    frozen.cont();
    await eventually(async () => (await behind.keys('semaphore:*')).length === 0);
  });

  test("an acquire does not wait for it if the others disagree on the original's permit", async () => {
    const { clients, frozen } = await quorum();
    await permitOf(original, clients.slice(1), 'api', 1).acquire();
    frozen.stop();
    expect(await permitOf(dropIn, clients, 'api', 1).tryAcquire()).toBe(false);
  });
});
