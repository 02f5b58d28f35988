/** A queue that an outage has filled is a 503, and one that a holder has filled goes to `onBusy`. */
import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { createClientPool } from 'redis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { closedPort, eventually, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast, type Lock, QueueFullError, type Semaphore } from '../../../src/index.ts';
import { locked } from '../../../src/integrations/express/index.ts';
import { isUnavailable } from '../../../src/integrations/http/index.ts';
import { ioredis, KINDS, nodeRedis, open } from '../../behaviour/support/instance.ts';
import { PATIENT } from '../../suites/timeouts.ts';
import { serve } from './support/exchange.ts';

const OPTIONS = { ttlMs: 600_000, waitMs: 600_000, maxWaiters: 1 };

/** Returns a function that sends a request, and resolves with its status. */
async function routeFor(lock: Lock | Semaphore): Promise<() => Promise<number | undefined>> {
  const route = locked(
    () => lock as Lock,
    (_, res) => res.end(),
    { onBusy: (_, res) => res.sendStatus(429) },
  );
  const send = await serve(express().post('/', route));
  return async () => (await (await send()).answer).status;
}

/** Starts one call that could become the holder, and one that could wait. */
function fillQueue(lock: Lock | Semaphore): void {
  for (const _ of [1, 2]) lock.acquire().catch(() => {});
}

const isOffline = (client: object) =>
  Object(client).isReady === false || Object(client).status === 'reconnecting';

describe.each(KINDS)('%s', (kind) => {
  it('a server that is down is a 503, and a busy lock reaches onBusy once it is back', async () => {
    await using server = await startServer();
    await using instance = await open(server.port, { kind });
    const logged = vi.spyOn(console, 'error');
    onTestFinished(() => logged.mockRestore());
    const lock = instance.holdfast.lock('cart', OPTIONS);
    const ask = await routeFor(lock);
    await server.kill9();
    await eventually(() => isOffline(instance.client));
    fillQueue(lock);
    expect(await ask()).toBe(503);
    // The callers in the queue report the outage. A flood of refused requests must not flood the log.
    expect(logged).not.toHaveBeenCalled();
    const error = await lock.acquire().catch((refusal) => refusal);
    expect([error instanceof QueueFullError, isUnavailable(error)]).toEqual([true, true]);

    await server.restart();
    await eventually(async () => (await instance.holdfast.inspect('cart')).queueLength === 1);
    expect(await ask()).toBe(429);
  });
});

it.for(['lock', 'semaphore'])('a server that stops responding is a 503 for a %s', async (kind) => {
  await using server = await startServer();
  await using instance = await open(server.port);
  const { holdfast } = instance;
  const lock =
    kind === 'lock' ? holdfast.lock('cart', OPTIONS) : holdfast.semaphore('cart', { ...OPTIONS, limit: 1 });
  const ask = await routeFor(lock);
  expect(await ask()).toBe(200);
  server.stop();
  using _ = { [Symbol.dispose]: () => server.cont() };
  fillQueue(lock);
  // A lock refuses at once, even before the silence is long enough to mean an outage.
  if (kind === 'lock') await eventually(async () => (await ask()) !== 429);
  expect(await ask()).toBe(503);
});

it.for([ioredis, nodeRedis])('the first connection is no outage (%#)', async (connect) => {
  await using server = await startServer();
  await using instance = connect(server.port, PATIENT);
  const lock = instance.holdfast.lock('cart', OPTIONS);
  fillQueue(lock);
  const error = await lock.acquire().catch((refusal) => refusal);
  expect([error.name, error.cause]).toEqual(['QueueFullError', undefined]);
});

it.for(['down', 'read-only'])(
  'the first burst after the server was %s is no outage',
  { tags: ['nightly'] },
  async (fault) => {
    await using server = await startServer();
    await using instance = await open(server.port, {
      commandTimeoutMs: 500,
      client: { enableOfflineQueue: false },
    });
    await eventually(() => Object(instance.client).status === 'ready');
    const lock = instance.holdfast.lock('cart', OPTIONS);
    await lock.use(() => {});
    await (fault === 'down' ? server.kill9() : server.command('REPLICAOF', '127.0.0.1', await closedPort()));
    if (fault === 'down') await eventually(() => isOffline(instance.client));
    await expect(lock.acquire({ waitMs: 100 })).rejects.toThrow();
    await sleep(1_500); // longer than the silence that means an outage
    await (fault === 'down' ? server.restart() : server.command('REPLICAOF', 'NO', 'ONE'));
    await eventually(() => Object(instance.client).status === 'ready');
    fillQueue(lock);
    const error = await lock.acquire().catch((refusal) => refusal);
    expect([error.name, error.cause]).toEqual(['QueueFullError', undefined]);
  },
);

it('a pool without an offline queue reports an outage only while it lasts', {
  tags: ['nightly'],
}, async () => {
  await using server = await startServer();
  const pool = createClientPool({ url: server.url, disableOfflineQueue: true }).on('error', () => {});
  await pool.connect();
  onTestFinished(() => pool.destroy());
  await using holdfast = new Holdfast(pool, { prefix: false, commandTimeoutMs: 500 });
  const lock = holdfast.lock('cart', { maxWaiters: 1, ttlMs: 600, waitMs: 2_500 });
  const burst = () => Promise.allSettled([lock.use(() => {}), lock.use(() => {})]);
  const refusal = () => lock.acquire().catch((error) => [error.name, error.cause]);
  await lock.use(() => {});
  await server.kill9();
  const during = burst();
  await sleep(1_500); // longer than the silence that means an outage
  expect(await refusal()).toEqual(['QueueFullError', expect.any(Error)]);
  await during;
  await sleep(8_000); // until no cleanup is retried, whose reply would end the silence
  await server.restart();
  await eventually(() => pool.ping().catch(() => false));
  const after = burst();
  expect(await refusal()).toEqual(['QueueFullError', undefined]);
  await after;
});

it('a primary that has become a replica is a 503', async () => {
  await using server = await startServer();
  await using primary = await startServer();
  await using instance = await open(server.port);
  const lock = instance.holdfast.lock('cart', OPTIONS);
  const ask = await routeFor(lock);
  await server.command('REPLICAOF', '127.0.0.1', primary.port);
  fillQueue(lock);
  await eventually(async () => (await ask()) !== 429);
  await expect(lock.acquire()).rejects.toMatchObject({
    cause: { message: expect.stringMatching(/READONLY|LOADING/) },
  });
  await server.command('REPLICAOF', 'NO', 'ONE');
});

it('a quorum is busy while a majority is up, and a 503 without one', {
  meta: { warnings: ['HOLDFAST_RELEASE_FAILED'] },
}, async () => {
  await using a = await startServer();
  await using b = await startServer();
  await using c = await startServer();
  const nodes = [ioredis(a.port), ioredis(b.port), ioredis(c.port)] as const;
  const clients = nodes.map(({ client }) => client);
  const holdfast = new Holdfast(clients, { prefix: false, ...PATIENT });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node[Symbol.asyncDispose]()));
    await holdfast.close();
  });
  const lock = holdfast.lock('cart', OPTIONS);
  const ask = await routeFor(lock);
  await lock.acquire();
  fillQueue(lock);
  await b.kill9();
  await eventually(() => isOffline(nodes[1].client));
  expect(await ask()).toBe(429);
  await a.kill9();
  await eventually(() => isOffline(nodes[0].client));
  expect(await ask()).toBe(503);
});
