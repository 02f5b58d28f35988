/** The connections that Holdfast derives from a client go to that client's server, with that server's login. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Redis as Redis6 } from 'ioredis';
import Redis4 from 'ioredis4';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Valkey } from 'iovalkey';
import * as redis6 from 'redis';
import * as redis3 from 'redis3';
import * as redis4 from 'redis4';
import * as redis5 from 'redis5';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { eventually, type RedisProcess, startProxy, startServers } from '../../../testkit/src/index.ts';
import { recogniseClient } from '../../src/clients/index.ts';
import { Redlock } from '../../src/integrations/redlock/redlock.ts';
import { glide } from '../suites/glide.ts';
import { failureOf, subscribe } from './derived.ts';

const host = '127.0.0.1';
let own: RedisProcess;
let other: RedisProcess;
const passwordOf = (server: RedisProcess) => `for-${server.port}`;
const loginOf = (server: RedisProcess) => ({ username: 'app', password: passwordOf(server) });
const urlOf = (server: RedisProcess) => `redis://app:${passwordOf(server)}@${host}:${server.port}`;
const unixUrlOf = (server: RedisProcess) => `unix://${server.socketPath}`;
const setPassword = (server: RedisProcess, password: string) =>
  server.command('ACL', 'SETUSER', 'app', 'on', 'resetpass', `>${password}`, '~*', '&*', '+@all');

beforeAll(async () => {
  [own, other] = (await startServers(2, { unixSocket: true })) as [RedisProcess, RedisProcess];
});
afterAll(() => Promise.all([own.shutdown(), other.shutdown()]));
beforeEach(async () => {
  for (const server of [own, other]) {
    await setPassword(server, passwordOf(server));
    await server.command('ACL', 'LOG', 'RESET');
  }
});

/** Asks the servers where the subscriber is, and whether either has refused a login. */
async function expectSubscriberAt(server: RedisProcess, client: object): Promise<void> {
  const { channel, close } = await subscribe(client);
  for (const one of [own, other]) {
    expect(await one.command('PUBSUB', 'NUMSUB', channel)).toEqual([channel, one === server ? 1 : 0]);
    expect(await one.command('ACL', 'LOG')).toEqual([]);
  }
  await close();
}

function adapt(client: object) {
  const adapter = recogniseClient(client);
  onTestFinished(() => adapter.detach());
  return adapter;
}

interface Connectable {
  on(event: 'error', listener: () => void): unknown;
  connect(): Promise<unknown>;
}

async function connected<Client extends Connectable>(client: Client): Promise<Client> {
  client.on('error', () => {});
  await client.connect();
  const { destroy, disconnect } = client as { destroy?(): void; disconnect?(): void };
  onTestFinished(() => (destroy ?? disconnect)?.call(client));
  return client;
}

describe.each([
  ['node-redis 6', redis6.createClient],
  ['node-redis 5', redis5.createClient],
  ['node-redis 4', redis4.createClient],
] as [string, typeof redis6.createClient][])('%s', (name, create) => {
  test('shares its socket options with a client of another server', async () => {
    const socket = { noDelay: true };
    const client = await connected(create({ url: urlOf(own), socket }));
    create({ url: urlOf(other), socket });
    expect(adapt(client).endpoint).toEqual({ host, port: own.port, tls: false });
    await expectSubscriberAt(own, client);
  });

  test('has its address and login changed later', async () => {
    const socket = { host, port: own.port };
    const client = await connected(create({ socket, ...loginOf(own) }));
    const adapter = adapt(client);
    socket.port = other.port;
    client.options.password = passwordOf(other);
    await expectSubscriberAt(own, adapter);
    await expectSubscriberAt(own, client); // an instance that is created after the change
  });

  test('gets a new password', async () => {
    const client = await connected(create({ socket: { host, port: own.port }, ...loginOf(own) }));
    const adapter = adapt(client);
    await setPassword(own, 'rotated');
    client.options.password = 'rotated';
    await expectSubscriberAt(own, adapter);
  });

  test('has a URL for its login, and a path', async () => {
    const url = `redis://app:${passwordOf(own)}@${host}:${other.port}`;
    await expectSubscriberAt(
      own,
      await connected(create({ url, socket: { path: own.socketPath as string, tls: false } })),
    );
  });

  test('has a URL without a port, which a later client overwrites', async () => {
    const socket = { port: own.port };
    const client = await connected(create({ url: `redis://${host}`, socket, ...loginOf(own) }));
    const adapter = adapt(client);
    create({ url: urlOf(other), socket });
    await expectSubscriberAt(own, adapter);
  });

  // Version 4 keeps no record of its first address, and goes to the new one itself when it reconnects.
  if (name !== 'node-redis 4')
    test('has its port changed before Holdfast gets it', async () => {
      const socket = { host, port: own.port };
      const client = await connected(create({ socket, ...loginOf(own) }));
      socket.port = other.port;
      await expectSubscriberAt(own, client);
    });
});

describe('node-redis', () => {
  test.each([
    ['unix', 'unix', unixUrlOf, unixUrlOf],
    ['TCP', 'unix', urlOf, unixUrlOf],
    ['unix', 'TCP', unixUrlOf, urlOf],
  ])('with a %s URL shares its socket options with a later %s URL', async (_, __, first, second) => {
    const socket = { noDelay: true };
    const client = await connected(redis6.createClient({ url: first(own), socket, ...loginOf(own) }));
    redis6.createClient({ url: second(other), socket });
    await expectSubscriberAt(own, client);
  });

  test('opens no subscriber if its login has been overwritten by that of another server', async () => {
    const client = await connected(redis6.createClient({ url: urlOf(own) }));
    // `@redis/client` keeps the user's object as its `options`, so reusing that object has this effect.
    Object.assign(client.options, { url: urlOf(other) });
    Object.assign(client.options, redis6.createClient(client.options).options);
    expect(await failureOf(client)).toMatch(/those of another server; give each client its own options/);
    for (const server of [own, other]) expect(await server.command('ACL', 'LOG')).toEqual([]);
  });

  test('4 opens no subscriber if its port may be that of another client', async () => {
    const socket = { noDelay: true };
    const client = redis4.createClient({ url: `redis://${host}`, socket }); // never connected
    redis4.createClient({ url: urlOf(other), socket });
    expect(await failureOf(client)).toMatch(/port is unknown/);
  });

  test('4 is followed once it has reconnected to a new address', async () => {
    const socket = { host, port: own.port };
    const client = await connected(redis4.createClient({ socket }));
    const adapter = adapt(client);
    socket.port = other.port;
    await own.command('CLIENT', 'KILL', 'ID', await client.clientId());
    await eventually(() => adapter.drops === 1 && client.isReady);
    await expectSubscriberAt(other, adapter);
  });

  test.each(['url', 'socket'])('is followed when the server moves it for maintenance (%s)', async (form) => {
    // Only Redis Enterprise sends MOVING, so this relay does.
    const sockets: Socket[] = [];
    const relay = createServer((near) => {
      const far = connect(own.port, host);
      for (const socket of [near, far]) sockets.push(socket.on('error', () => {}));
      near.pipe(far).pipe(near);
    });
    await once(relay.listen(0, host), 'listening');
    onTestFinished(() => {
      relay.close();
      for (const socket of sockets) socket.destroy();
    });
    const { port } = relay.address() as AddressInfo;
    const options = form === 'url' ? { url: `redis://${host}:${port}` } : { socket: { host, port } };
    const client = await connected(redis6.createClient(options));
    const adapter = adapt(client);
    const address = `${host}:${other.port}`;
    sockets[0]?.write(`>4\r\n$6\r\nMOVING\r\n:1\r\n:15\r\n$${address.length}\r\n${address}\r\n`);
    await eventually(async () => (await client.info('server')).includes(`tcp_port:${other.port}`));
    await expectSubscriberAt(other, adapter);
  });

  test('3 ignores later changes of its options, and follows AUTH', async () => {
    const client = redis3.createClient({ host, port: own.port, user: 'app', password: passwordOf(own) });
    onTestFinished(() => client.end(true));
    await eventually(() => client.ready);
    Object.assign(client.options, { port: other.port, password: passwordOf(other) });
    await expectSubscriberAt(own, client);
    await setPassword(own, 'rotated');
    await new Promise((done) => client.auth('rotated', 'app', done));
    await expectSubscriberAt(own, client);
  });

  test.each([redis6, redis5 as unknown as typeof redis6])(
    'sends no command on a client that its pool has opened to another server (%#)',
    async ({ createClientPool }) => {
      const socket = { host, port: own.port };
      const pool = await connected(createClientPool({ socket }));
      const adapter = adapt(pool);
      socket.port = other.port;
      const key = crypto.randomUUID();
      const send = () => adapter.send({ name: 'INCR', keys: [key] });
      await send();
      await expectSubscriberAt(own, adapter);
      expect(pool.totalClients).toBe(1);
      await pool.execute(async () => {
        await expect(send()).rejects.toThrow(/the pool has clients of two servers/);
      });
      expect(await other.command('EXISTS', key)).toBe(0);
    },
  );
});

describe.each([
  ['ioredis 6', Redis6],
  ['ioredis 5', Redis5],
  ['ioredis 4', Redis4],
  ['iovalkey', Valkey],
] as [string, typeof Redis6][])('%s', (_, Class) => {
  const open = (port = own.port) => connected(new Class({ host, port, ...loginOf(own), lazyConnect: true }));
  const repoint = (client: Redis6, server: RedisProcess) =>
    Object.assign(client.options, { port: server.port, ...loginOf(server) });
  async function reconnect(client: Redis6): Promise<void> {
    const ready = new Promise((resolve) => client.once('ready', resolve));
    client.disconnect(true);
    await ready;
  }

  test('has its address and login changed, and is followed only once it has reconnected', async () => {
    const client = await open();
    const adapter = adapt(client);
    repoint(client, other);
    await expectSubscriberAt(own, adapter);
    await reconnect(client);
    repoint(client, own);
    await expectSubscriberAt(other, adapter);
  });

  test("keeps the locks of redlock's `db` on its server, with its current password", async () => {
    await using proxy = await startProxy(own);
    const client = await open(proxy.port);
    const redlock = new Redlock([client], { db: 3 });
    const isOn = async (server: RedisProcess) => {
      const lock = await redlock.acquire([crypto.randomUUID()], 60_000);
      const keyspace = String(await server.command('INFO', 'keyspace'));
      await lock.release();
      await server.command('FLUSHALL');
      return keyspace.includes('db3:');
    };
    repoint(client, other);
    expect(await isOn(own)).toBe(true);
    await setPassword(own, 'rotated');
    Object.assign(client.options, { port: proxy.port, password: 'rotated' });
    expect(await isOn(own)).toBe(true);
    proxy.cut();
    await eventually(() => proxy.stats.accepted >= 4 && client.status === 'ready');
    expect(await isOn(own)).toBe(true);
    repoint(client, other);
    await reconnect(client);
    expect(await isOn(other)).toBe(true);
    for (const server of [own, other]) expect(await server.command('ACL', 'LOG')).toEqual([]);
  });
});

describe.runIf(glide)('GLIDE', () => {
  async function open() {
    const address = { host, port: own.port };
    const config = { addresses: [address], credentials: loginOf(own), requestTimeout: 30_000 };
    const client = await (glide as NonNullable<typeof glide>).GlideClient.createClient(config);
    onTestFinished(() => client.close());
    return { address, config, adapter: adapt(client) };
  }

  test('has its address and login changed later', async () => {
    const { address, config, adapter } = await open();
    address.port = other.port;
    config.credentials.password = passwordOf(other);
    await expectSubscriberAt(own, adapter);
  });

  test('gets a new password', async () => {
    const { config, adapter } = await open();
    await setPassword(own, 'rotated');
    config.credentials.password = 'rotated';
    await expectSubscriberAt(own, adapter);
  });
});
