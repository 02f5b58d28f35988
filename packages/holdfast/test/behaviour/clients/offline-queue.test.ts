/** The offline queue moves again after every outage, is bounded, and does not keep a client from closing. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { createClient as createClient5 } from 'redis5';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { eventually, startProxy } from '../../../../testkit/src/index.ts';
import { recogniseClient } from '../../../src/clients/index.ts';
import { fromIoredis } from '../../../src/index.ts';
import { scripts } from '../../../src/lua/generated-all.ts';
import { clients } from '../../suites/clients.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { breakable, IOREDIS_OPTIONS, impatient, nodeRedisOptions, QUEUEING } from '../support/outage.ts';

const server = sharedServer();
const PING = { name: 'PING', keys: [] };
const ignore = () => {};

/** Fails with a message, instead of the test's timeout, if the promise stays pending. */
async function settled(promise: Promise<unknown>): Promise<string> {
  let result: string | undefined;
  void promise.then(String, String).then((text) => (result = text));
  return await eventually(() => result, { what: 'the promise settles' });
}

/** A client that is created at its first use, and again after `current` has been cleared. */
function lazy<T extends object>(create: () => T) {
  const module = {
    current: undefined as T | undefined,
    client: new Proxy({} as T, {
      get(_, key) {
        module.current ??= create();
        const member: unknown = Reflect.get(module.current, key);
        return typeof member === 'function' ? member.bind(module.current) : member;
      },
    }) as T,
  };
  return module;
}

describe.concurrent.each([
  ['node-redis 5', createClient5 as unknown as typeof createClient],
  ['node-redis 6', createClient],
] as const)('%s', (kind, create) => {
  test('sends a waiting command after its only error listener has been replaced', async () => {
    await using proxy = await startProxy(server);
    const client = create(nodeRedisOptions(proxy.port));
    await client.on('error', ignore).connect();
    client.off('error', ignore).on('error', () => {});
    await proxy.shutdown();
    await eventually(() => !client.isReady);
    const reply = recogniseClient(client).send(PING);
    await proxy.refuse(false);
    expect(await settled(reply).finally(() => client.destroy())).toBe('PONG');
  });

  test('works each time that it is recreated behind a Proxy', async () => {
    const module = lazy(() => {
      const client = create(nodeRedisOptions(server.port)).on('error', ignore);
      client.connect().catch(ignore);
      return client;
    });
    const adapter = recogniseClient(module.client);
    for (let job = 0; job < 3; job++) {
      expect(await settled(adapter.send(PING))).toBe('PONG');
      const { current } = module;
      module.current = undefined;
      current?.destroy();
      expect(module.current).toBeUndefined();
    }
  });

  test('passes a waiting command on to the client that has replaced it behind a Proxy', async () => {
    await using proxy = await startProxy(server);
    const first = await create(nodeRedisOptions(proxy.port)).on('error', ignore).connect();
    const second = await create(nodeRedisOptions(server.port)).on('error', ignore).connect();
    const module = lazy(() => first);
    await proxy.shutdown();
    await eventually(() => !first.isReady);
    const reply = recogniseClient(module.client).send(PING);
    module.current = second;
    first.destroy();
    expect(await settled(reply).finally(() => second.destroy())).toBe('PONG');
  });

  test('destroys a pool for which commands wait', async () => {
    await using link = await breakable(QUEUEING[`a pool of ${kind}`]);
    await link.disconnect();
    const reply = settled(recogniseClient(link.client).send(PING));
    (link.client as unknown as { destroy(): void }).destroy();
    expect(await reply).toMatch(/closed/);
    expect(link.client).toMatchObject({ isOpen: false, totalClients: 0 });
  });
});

test.each([ignore, undefined])('a fake of node-redis needs no real on() (%#)', (on) => {
  const methods = { on, sendCommand: ignore, duplicate: ignore, destroy: ignore };
  expect(recogniseClient({ isOpen: true, isReady: true, ...methods }).drops).toBe(0);
});

describe.concurrent('ioredis', () => {
  test.each([false, true])(
    'works each time that it is recreated behind a Proxy (lazyConnect: %s)',
    async (lazyConnect) => {
      const module = lazy(() => new Redis(server.url, { lazyConnect }));
      const adapter = recogniseClient(module.client);
      for (let job = 0; job < 3; job++) {
        expect(await settled(adapter.send(PING))).toBe('PONG');
        // The old client's `end` comes while the next command waits for the new one.
        module.current?.disconnect();
        module.current = undefined;
      }
    },
  );

  test('is not recreated by its own end if no command waits', async () => {
    const module = lazy(() => new Redis(server.url).on('error', ignore));
    expect(await settled(recogniseClient(module.client).send(PING))).toBe('PONG');
    const client = module.current as Redis;
    module.current = undefined;
    client.disconnect();
    await new Promise((resolve) => client.once('end', resolve));
    expect(module.current === undefined).toBe(true);
  });

  test('is not recreated by the end of a replacement for which a command waits', async () => {
    const module = lazy(() => new Redis(server.url).on('error', ignore));
    const adapter = recogniseClient(module.client);
    for (const isAnswered of [true, false]) {
      const reply = adapter.send(PING);
      if (isAnswered) await reply;
      const client = module.current as Redis;
      module.current = undefined;
      client.disconnect();
      await new Promise((resolve) => client.once('end', resolve));
      expect(module.current === undefined).toBe(true);
    }
  });

  test("sends waiting commands with the next one if the user has removed the queue's listeners", async () => {
    await using link = await breakable(QUEUEING['ioredis 6']);
    const count = () => recogniseClient(link.client).send({ name: 'INCR', keys: ['count'] });
    await link.disconnect();
    const first = count();
    link.client.removeAllListeners('connect').removeAllListeners('ready');
    await link.reconnect();
    expect(await settled(Promise.all([first, count()]))).toBe('1,2');
  });

  test('with lazyConnect, quit() waits for a write that has started the connection', async () => {
    await server.command('SCRIPT', 'LOAD', scripts.semaphoreLimit.body);
    const client = new Redis(server.url, { lazyConnect: true });
    const holdfast = impatient(client, { commandTimeoutMs: 30_000 });
    const setting = settled(
      holdfast
        .semaphore('lazy')
        .setLimit(7)
        .then(() => 'set'),
    );
    await holdfast.close();
    await client.quit();
    expect(await setting).toBe('set');
  });

  test('with lazyConnect, works behind a wrapper without connect()', async () => {
    const client = new Redis(server.url, { lazyConnect: true });
    const module = lazy(() => client);
    const wrapper = Object.create(module.client, { connect: { value: undefined } });
    expect(await settled(fromIoredis(wrapper).send(PING)).finally(() => client.disconnect())).toBe('PONG');
  });

  test.each(['ioredis 5', 'ioredis 6', 'iovalkey'] as const)(
    '%s with lazyConnect answers its first command before a quit() that follows at once',
    async (kind) => {
      const { client, end } = await clients[kind](server, { ...IOREDIS_OPTIONS, lazyConnect: true });
      const replies = Promise.all([recogniseClient(client).send(PING), (client as Redis).quit()]);
      expect(await settled(replies).finally(end)).toBe('PONG,OK');
    },
  );
});

test.each([
  { count: 1_500, ageMs: 29_999, dropped: 0 },
  { count: 999, ageMs: 600_000, dropped: 0 },
  { count: 1_500, ageMs: 30_000, dropped: 501 },
])(
  'one more command drops the first $dropped of $count that are $ageMs ms old',
  async ({ count, ageMs, dropped }) => {
    await using link = await breakable(QUEUEING['ioredis 6']);
    const adapter = recogniseClient(link.client);
    const send = () => adapter.send({ name: 'INCR', keys: ['count'] }).catch(String);
    await link.disconnect();
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    onTestFinished(() => now.mockRestore());
    const replies = Array.from({ length: count }, send);
    now.mockReturnValue(ageMs);
    replies.push(send());
    now.mockRestore();
    await link.reconnect();
    expect(await Promise.all(replies)).toEqual(
      replies.map((_, i) => (i < dropped ? 'Error: The client is offline' : i - dropped + 1)),
    );
  },
);
