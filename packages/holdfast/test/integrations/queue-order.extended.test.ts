/** A queue that lasts is not overloaded: if nobody gives up, every integration serves its callers in order. */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import type { Context } from 'hono';
import type { Redis } from 'ioredis';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { installPackages } from '../../../testkit/src/index.ts';
import * as express from '../../src/integrations/express/index.ts';
import * as fastify from '../../src/integrations/fastify/index.ts';
import * as hono from '../../src/integrations/hono/index.ts';
import { useForRequest, useForStream } from '../../src/integrations/http/index.ts';
import * as koa from '../../src/integrations/koa/index.ts';
import { HoldfastModule, Limited, Locked } from '../../src/integrations/nestjs/index.ts';
import { type Instance, ioredis } from '../behaviour/support/instance.ts';
import { allKeys } from '../behaviour/support/server.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { PATIENT } from '../suites/timeouts.ts';
import { type Any, OURS } from './drop-ins/support.ts';
import { listen } from './http/support/exchange.ts';

const { APPS, loaderIn, PACKAGES } = await import(
  new URL('./http/support/frameworks.mjs', import.meta.url).href
);

const CALLERS = 6;
const ROUNDS = 4;
const LONG = 600_000;

type Work = () => Promise<string>;
/** Returns a function that makes one call. A call gets its work from `arrive` just before it asks for the lock. */
type Integration = (instance: Instance<Redis>, arrive: () => Work) => Promise<() => Promise<unknown>>;

const server = sharedServer();
let load: (name: string) => unknown;
beforeAll(async () => {
  load = loaderIn(await installPackages(PACKAGES));
}, 300_000);

const route =
  (name: string, wrap: Any, answer: (...args: Any[]) => unknown, options?: object): Integration =>
  async ({ holdfast }, arrive) => {
    const works = new Map<unknown, Work>();
    const lockOf = (request: unknown) => {
      works.set(request, arrive());
      return holdfast.lock('job');
    };
    const handler = async (...args: unknown[]) => answer(await works.get(args[0])?.(), ...args);
    const app = await APPS[name.replace(/\d/, '')](load(name), wrap(lockOf, handler, options), undefined, {
      load,
    });
    const url = await listen(createServer(app));
    return async () => (await fetch(url, { method: 'POST' })).text();
  };

const decorated =
  (decorator: MethodDecorator): Integration =>
  async ({ client }, arrive) => {
    class Service {
      async run(work: Work): Promise<string> {
        return await work();
      }
    }
    const { prototype } = Service;
    const method = Object.getOwnPropertyDescriptor(prototype, 'run') as PropertyDescriptor;
    Object.defineProperty(prototype, 'run', decorator(prototype, 'run', method) ?? method);
    const imports = [HoldfastModule.forRoot({ prefix: false, client, ...PATIENT })];
    const root = { module: class {}, imports, providers: [Service] };
    const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
    onTestFinished(() => app.close());
    return () => app.get(Service).run(arrive());
  };

const redisSemaphore =
  (kind: string, ...counts: number[]): Integration =>
  async ({ client }, arrive) =>
  async () => {
    const work = arrive();
    const clients = kind.startsWith('Redlock') ? [client] : client;
    const lock = new OURS.semaphore[kind](clients, 'job', ...counts, { acquireTimeout: LONG });
    await lock.acquire(new AbortController().signal);
    await work();
    await lock.release();
  };

const honoText = (text: string, c: Context) => c.text(text);

/** Drops the stream, as a caching middleware does. */
function notModified(...args: Parameters<typeof hono.lockedStream>) {
  const handler = hono.lockedStream(...args);
  return (c: Context) => handler(c).then(() => c.body(null, 304));
}

const INTEGRATIONS: Record<string, Integration> = {
  Express: route('express5', express.locked, (text, _, res) => res.send(text)),
  'Express with a 404': route('express5', express.locked, (text, _, res) => res.status(404).send(text)),
  'Express with abortOnDisconnect': route('express5', express.locked, (text, _, res) => res.send(text), {
    abortOnDisconnect: true,
  }),
  Fastify: route('fastify5', fastify.locked, (text) => text),
  Koa: route('koa', koa.locked, (body, ctx) => Object.assign(ctx, { body })),
  Hono: route('hono', hono.locked, honoText),
  lockedStream: route('hono', hono.lockedStream, honoText),
  'lockedStream behind a 304': route('hono', notModified, () => new Response(new ReadableStream())),
  async useForRequest({ holdfast }, arrive) {
    const site = createServer((_, response) => {
      const work = arrive();
      void useForRequest(holdfast.semaphore('job', { limit: 1 }), response, async () =>
        response.end(await work()),
      );
    });
    const url = await listen(site);
    return async () => (await fetch(url)).text();
  },
  useForStream:
    async ({ holdfast }, arrive) =>
    async () => {
      const work = arrive();
      const { signal } = new AbortController();
      return (
        await useForStream(holdfast.lock('job'), async () => new Response(await work()), { signal })
      ).text();
    },
  '@Locked': decorated(Locked('job', { signal: new AbortController().signal })),
  '@Limited': decorated(Limited('job', { limit: 1 })),
  Mutex: redisSemaphore('Mutex'),
  Semaphore: redisSemaphore('Semaphore', 1),
  MultiSemaphore: redisSemaphore('MultiSemaphore', 3, 2),
  RedlockMutex: redisSemaphore('RedlockMutex'),
  RedlockSemaphore: redisSemaphore('RedlockSemaphore', 1),
  async 'redlock 5'({ client }, arrive) {
    const redlock = new OURS.redlock.default([client], { retryCount: 1_000 });
    return () => redlock.using(['job'], LONG, arrive());
  },
  async 'redlock 4'({ client }, arrive) {
    const redlock = new OURS.redlock4([client], { retryCount: 1_000 });
    return async () => {
      const work = arrive();
      const lock = await redlock.lock('job', LONG);
      await work();
      await lock.unlock();
    };
  },
};

test.each(Object.entries(INTEGRATIONS))('nobody is overtaken through %s', async (_, integration) => {
  await server.command('FLUSHALL');
  const instance = ioredis(server.port, PATIENT);
  onTestFinished(async () => {
    await instance.holdfast.close({ drainMs: LONG });
    await instance.end();
  });
  const served: number[] = [];
  let arrivals = 0;
  const call = await integration(instance, () => {
    const place = arrivals++;
    return () => {
      served.push(place);
      return sleep(10, 'done');
    };
  });
  // Order needs a subscription, which the first waits open.
  await Promise.all(Array.from({ length: CALLERS }, call));
  const caller = async () => {
    for (let round = 0; round < ROUNDS; round++) await call();
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  expect(served.slice(CALLERS)).toEqual(Array.from({ length: CALLERS * ROUNDS }, (_, i) => CALLERS + i));
  // Whether a false report changes the order depends on timing, so look for its record too.
  for (const key of (await allKeys(server)).filter((one) => one.includes(':offers:')))
    expect(String(await server.command('ZRANGE', key, 0, -1))).not.toContain('overload');
});
