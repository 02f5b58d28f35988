/** Waiters without pub/sub poll, and still get the lock. */
import { createServer, type Server } from 'node:net';
import { Redis } from 'ioredis';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { eventually, startServer } from '../../../../testkit/src/index.ts';
import { type Client, fromIoredis, Holdfast } from '../../../src/index.ts';
import { isWaitedIn, waitedForAWhile } from '../../suites/listening.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { KINDS, open } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName, queued, queueKey } from '../support/server.ts';
import { pass } from '../support/time.ts';

/** A free lock may stay free for this long while somebody waits. */
const SOON_MS = 1_500;

const server = sharedServer();

const connections: Redis[] = [];
function connect(port: number): Redis {
  const client = new Redis({ port, host: '127.0.0.1' });
  client.on('error', () => {});
  connections.push(client);
  return client;
}
afterAll(() => {
  for (const client of connections) client.disconnect();
});

/** In the queue, subscribed or not. */
async function inQueue(name: string, count: number): Promise<void> {
  const key = `holdfast:{${name}}:queue:`;
  await eventually(async () => (await server.command('ZCARD', key)) === count, { everyMs: 5 });
}

/** A client of `server` with a custom subscriber. */
function withSubscriber(openSubscriber: Client['openSubscriber'], port = server.port): Client {
  const { kind, keyPrefix, cluster, drops, send, detach } = fromIoredis(connect(port));
  return { kind, keyPrefix, cluster, state: 'usable', drops, send, detach, openSubscriber };
}

const warningsOf = (holdfast: Holdfast) => {
  const warnings: { code: string; message: string }[] = [];
  holdfast.on('warning', (warning) => warnings.push(warning));
  return warnings;
};
type Warnings = ReturnType<typeof warningsOf>;

/**
 * Releases a lock after the first warning, and measures the time until the first and the last of three
 * waiters get it.
 */
async function servedAfterRelease(holder: Holdfast, waiters: Holdfast, warnings: Warnings) {
  const name = freshName();
  const lease = await holder.lock(name).acquire();
  const at: number[] = [];
  const waits = [0, 1, 2].map(() => waiters.lock(name).use(() => at.push(performance.now())));
  await eventually(() => warnings.length > 0);
  const releasedAt = performance.now();
  await lease.release();
  await Promise.all(waits);
  return { firstMs: (at[0] ?? 0) - releasedAt, allMs: (at.at(-1) ?? 0) - releasedAt };
}

describe.each(KINDS)('%s: a server at its connection limit', (kind) => {
  test('serves the waiters soon, and they warn once', async () => {
    paceClock(server);
    await using holder = await open(server.port, { kind });
    await using waiters = await open(server.port, { kind });
    await Promise.all([holder, waiters].map(({ holdfast }) => holdfast.lock('warm').tryAcquire()));
    const warnings = warningsOf(waiters.holdfast);
    const clients = String(await server.command('CLIENT', 'LIST'))
      .trim()
      .split('\n').length;
    await server.command('CONFIG', 'SET', 'maxclients', clients);
    try {
      const { firstMs, allMs } = await servedAfterRelease(holder.holdfast, waiters.holdfast, warnings);
      expect(firstMs).toBeLessThan(SOON_MS);
      expect(allMs).toBeLessThan(SOON_MS + 500);
      expect(warnings.map(({ code }) => code)).toEqual(['HOLDFAST_NO_MESSAGES']);
    } finally {
      await server.command('CONFIG', 'SET', 'maxclients', 10_000);
    }
  });

  test('causes polling and a warning if a working subscriber connection breaks and cannot be replaced', async () => {
    paceClock(server);
    await using holder = await open(server.port, { kind });
    await using waiter = await open(server.port, { kind });
    const warnings = warningsOf(waiter.holdfast);
    const name = freshName();
    const lease = await holder.holdfast.lock(name).acquire();
    const waiting = waiter.holdfast.lock(name).use(() => performance.now(), { waitMs: 60_000 });
    await queued(server, name, 1);
    // Lets the waiter's own check of its subscription finish.
    await pass(200);
    await server.command('CONFIG', 'SET', 'maxclients', 1);
    try {
      await server.command('CLIENT', 'KILL', 'TYPE', 'pubsub');
      await pass(6_000);
      const releasedAt = performance.now();
      await lease.release();
      const servedAt = await waiting;
      expect(warnings.map(({ code }) => code)).toEqual(['HOLDFAST_NO_MESSAGES']);
      expect(servedAt - releasedAt).toBeLessThan(SOON_MS);
    } finally {
      await server.command('CONFIG', 'SET', 'maxclients', 10_000);
    }
  });

  test('serves a single waiter promptly', async () => {
    paceClock(server);
    await using holder = await open(server.port, { kind });
    await using waiter = await open(server.port, { kind });
    await waiter.holdfast.lock('warm').use(() => {});
    const warnings = warningsOf(waiter.holdfast);
    const lease = await holder.holdfast.lock(kind).acquire();
    const clients = String(await server.command('CLIENT', 'LIST'))
      .trim()
      .split('\n').length;
    await server.command('CONFIG', 'SET', 'maxclients', clients);
    try {
      const waiting = waiter.holdfast.lock(kind).acquire();
      const codes = () => warnings.map(({ code }) => code);
      await eventually(() => warnings.length > 0);
      expect(codes()).toEqual(['HOLDFAST_NO_MESSAGES']);
      const releasedAt = performance.now();
      await lease.release();
      await (await waiting).release();
      expect(performance.now() - releasedAt).toBeLessThan(SOON_MS);
    } finally {
      await server.command('CONFIG', 'SET', 'maxclients', 10_000);
    }
  });
});

describe('a subscriber connection that is accepted and never answered', () => {
  let silent: Server;
  beforeEach(async () => {
    silent = createServer((socket) => void socket.on('error', () => {}).resume());
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    return () => void silent.close();
  });

  test('does not block a free lock', async () => {
    paceClock(server);
    const { port } = silent.address() as { port: number };
    const deaf = fromIoredis(connect(port));
    await using holder = new Holdfast(connect(server.port), { prefix: false });
    await using waiters = new Holdfast(
      withSubscriber((events) => deaf.openSubscriber(events)),
      { prefix: false },
    );
    const warnings = warningsOf(waiters);
    const { firstMs, allMs } = await servedAfterRelease(holder, waiters, warnings);
    expect(firstMs).toBeLessThan(SOON_MS);
    expect(allMs).toBeLessThan(SOON_MS + 500);
    expect(warnings.map(({ code }) => code)).toEqual(['HOLDFAST_NO_MESSAGES']);
  });
});

describe.each(['PUBSUB', 'PUBLISH'])('a service without %s', (command) => {
  test('serves the waiters soon, and the warning names it', async () => {
    const service = await startServer({ lines: [`rename-command ${command} ""`] });
    paceClock(service);
    try {
      await using holder = new Holdfast(connect(service.port), { prefix: false });
      await using waiters = new Holdfast(connect(service.port), { prefix: false });
      const warnings = warningsOf(waiters);
      const { firstMs, allMs } = await servedAfterRelease(holder, waiters, warnings);
      expect(firstMs).toBeLessThan(SOON_MS);
      expect(allMs).toBeLessThan(SOON_MS + 1_000);
      expect(warnings.map(({ code }) => code)).toEqual(['HOLDFAST_NO_MESSAGES']);
    } finally {
      await service.shutdown();
    }
  });
});

test('the first waiter joins the queue before the subscriber connection is open', async () => {
  const client = fromIoredis(connect(server.port));
  let mayOpen = false;
  const slow = withSubscriber(async (events) => {
    await eventually(() => mayOpen);
    return client.openSubscriber(events);
  });
  await using holder = new Holdfast(connect(server.port), { prefix: false });
  await using first = new Holdfast(slow, { prefix: false });
  await using second = new Holdfast(connect(server.port), { prefix: false });
  const name = freshName();
  const lease = await holder.lock(name).acquire();
  const order: string[] = [];
  const waits = [first.lock(name).use(() => order.push('first'))];
  await inQueue(name, 1);
  waits.push(second.lock(name).use(() => order.push('second')));
  await inQueue(name, 2);
  mayOpen = true;
  await queued(server, name, 2);
  await lease.release();
  await Promise.all(waits);
  expect(order).toEqual(['first', 'second']);
});

test('a lock reserved for a new waiter without pub/sub goes to it, although an older waiter polls for the process', async () => {
  paceClock(server);
  await using holder = new Holdfast(connect(server.port), { prefix: false });
  const refusing = async () => {
    await pass(3_000);
    throw new Error('no connection for messages');
  };
  await using unsubscribed = new Holdfast(withSubscriber(refusing), { prefix: false });
  const name = freshName();
  const lease = await holder.lock(name).acquire();
  const order: string[] = [];
  const waits = [unsubscribed.lock(name).use(() => order.push('older'))];
  await inQueue(name, 1);
  // The release will treat it as dead.
  await waitedForAWhile(server, queueKey(name));
  waits.push(unsubscribed.lock(name).use(() => order.push('new'), { waitMs: 900 }));
  await inQueue(name, 2);
  await lease.release();
  // The server reserves it for half a second of real time; `waitMs` sets the limit on the test's clock
  // instead.
  await server.command('PEXPIRE', name, 60_000);
  await Promise.all(waits);
  expect(order).toEqual(['new', 'older']);
});

test.each([
  ['lock', (holdfast: Holdfast, name: string) => holdfast.lock(name)],
  ['semaphore', (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 1 })],
  ['read-write lock', (holdfast: Holdfast, name: string) => holdfast.readWrite(name).write],
] as const)(
  'a %s granted before the subscription is ready has its full ttl, even without renewal',
  async (_, of) => {
    const deaf = withSubscriber(() => Promise.reject(new Error('no room')));
    await using holder = new Holdfast(connect(server.port), { prefix: false });
    await using waiter = new Holdfast(deaf, { prefix: false });
    const name = freshName();
    const lease = await of(holder, name).acquire();
    const waiting = of(waiter, name).acquire({ ttlMs: 60_000, renew: false });
    const queues = ['queue', 'waiters', 'turns'].map((queue) => `holdfast:{${name}}:${queue}:`);
    await eventually(async () => (await server.command('EXISTS', ...queues)) === 1, { everyMs: 5 });
    await lease.release();
    await using next = await waiting;
    expect(next.remainingMs()).toBeGreaterThan(30_000);
  },
);

test('a lock granted after a lost first reply has its full ttl', async () => {
  await using holder = new Holdfast(connect(server.port), { prefix: false });
  const name = freshName();
  const lease = await holder.lock(name).acquire();
  const client = withSubscriber(() => Promise.reject(new Error('no room')));
  let isLost = false;
  const send: Client['send'] = async (command) => {
    const reply = await client.send(command);
    if (isLost || !command.name.startsWith('EVAL')) return reply;
    isLost = true;
    await lease.release();
    throw new Error('Socket closed unexpectedly');
  };
  await using waiter = new Holdfast({ ...client, send }, { prefix: false });
  await using next = await waiter.lock(name).acquire({ ttlMs: 60_000, renew: false });
  expect(isLost).toBe(true);
  expect(next.remainingMs()).toBeGreaterThan(30_000);
});

describe.each(['lock', 'semaphore', 'read-write lock'] as const)('eight waiters for a %s', (what) => {
  const taken = (holdfast: Holdfast, name: string) => {
    if (what === 'lock') return holdfast.lock(name);
    return what === 'semaphore' ? holdfast.semaphore(name, { limit: 1 }) : holdfast.readWrite(name).write;
  };

  test.each(['FLUSHALL', 'the loss of the queue'])(
    'are served one after the other after %s',
    async (loss) => {
      paceClock(server);
      await using holder = new Holdfast(connect(server.port), { prefix: false });
      await using waiters = new Holdfast(connect(server.port), { prefix: false });
      const name = freshName();
      const lease = await taken(holder, name).acquire();
      const at: number[] = [];
      const waits = Array.from({ length: 8 }, () =>
        taken(waiters, name).use(() => at.push(performance.now())),
      );
      const queue = { lock: 'queue', semaphore: 'waiters', 'read-write lock': 'turns' }[what];
      const key = `holdfast:{${name}}:${queue}:`;
      await eventually(() => isWaitedIn(server, key, 8));
      // The requests that follow a new subscription would find the loss by chance.
      await pass(200);
      if (loss === 'FLUSHALL') await server.command('FLUSHALL');
      else await server.command('DEL', key);
      await lease.release();
      const lostAt = performance.now();
      await Promise.all(waits);
      const gaps = at.map((ms, i) => ms - (at[i - 1] ?? lostAt));
      expect(Math.max(...gaps)).toBeLessThan(SOON_MS);
      expect((at.at(-1) ?? 0) - lostAt).toBeLessThan(SOON_MS + 500);
    },
  );
});
