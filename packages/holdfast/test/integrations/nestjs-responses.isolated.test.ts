/** The lock of a decorated method that returns a `Response`, and of a route whose client leaves. */
import 'reflect-metadata';
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { Get, Sse, StreamableFile } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { firstValueFrom, from, lastValueFrom, NEVER, type Observable, of, startWith } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Holdfast, MemoryServer } from '../../src/index.ts';
import { HoldfastModule, Locked } from '../../src/integrations/nestjs/index.ts';
import { Chat } from './http/support/chats.ts';
import { listen } from './http/support/exchange.ts';

/** Longer than a test may take. */
const LONG = 600_000;

/** Calls a method that returns the result of `work`, under `@Locked` and the `route` decorator. */
async function call<T>(
  work: () => T,
  { route, ...options }: { route?: MethodDecorator; ttlMs?: number } = {},
) {
  class Service {
    async run(): Promise<T> {
      return work();
    }
  }
  const decorators = [
    ...(route ? [route] : []),
    Locked('chat', { ttlMs: LONG, cooldownMs: LONG, ...options }),
  ];
  const method = Object.getOwnPropertyDescriptor(Service.prototype, 'run');
  Object.defineProperty(
    Service.prototype,
    'run',
    Reflect.decorate(decorators, Service.prototype, 'run', method),
  );
  const imports = [HoldfastModule.forRoot({ client: new MemoryServer() })];
  const root = { module: class App {}, imports, providers: [Service] };
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  onTestFinished(async () => {
    // The application's drain would wait for the cooldown.
    await app.get(Holdfast).close();
    await app.close();
  });
  const lock = app.get(Holdfast).lock('chat');
  const isFree = async () => (await lock.tryUse(() => {})).acquired;
  return { result: await app.get(Service).run(), isFree };
}

describe('a Response', () => {
  it('keeps the lock until its body has ended, and keeps its status, headers and URL', async () => {
    const gate = Promise.withResolvers<void>();
    const url = await listen(
      createServer((_, answer) => {
        answer.writeHead(201, { 'x-model': 'small' }).write('first');
        void gate.promise.then(() => answer.end('last'));
      }),
    );
    const { result, isFree } = await call(() => fetch(url));
    const response = await result;
    const text = response.text();
    expect([response.status, response.headers.get('x-model'), response.url]).toEqual([
      201,
      'small',
      `${url}/`,
    ]);
    expect(await isFree()).toBe(false);
    gate.resolve();
    expect([await text, await isFree()]).toEqual(['firstlast', true]);
  });

  it('that nobody reads frees the lock, and can still be read', async () => {
    const { result, isFree } = await call(() => Response.json({ paid: true }));
    await eventually(isFree);
    expect(await result.json()).toEqual({ paid: true });
  });

  it('that is endless and unread loses its lease', async () => {
    const cancelled = Promise.withResolvers<unknown>();
    await call(() => new Response(new ReadableStream({ cancel: cancelled.resolve })), { ttlMs: 400 });
    expect(await cancelled.promise).toMatchObject({ name: 'LeaseLostError' });
  });

  it.each<[string, (response: Response) => unknown]>([
    ['has been read', (response) => response.text()],
    ['has a reader', (response) => response.body?.getReader()],
  ])('that %s is returned as it is, after the release', async (_, use) => {
    const response = new Response('all');
    await use(response);
    const { result, isFree } = await call(() => response);
    expect([result === response, await isFree()]).toEqual([true, true]);
  });

  it('with a Node stream, as node-fetch has, keeps the lock and its identity', async () => {
    const response = { [Symbol.toStringTag]: 'Response', body: Readable.from(['all']) };
    const { result, isFree } = await call(() => response);
    expect([result === response, await isFree()]).toEqual([true, false]);
    await result.body.toArray();
    await eventually(isFree);
  });
});

describe('when the client of a route leaves', () => {
  async function cancel(response: Response): Promise<void> {
    const reader = (response.body as ReadableStream).getReader();
    await reader.read();
    await reader.cancel();
  }

  it("the lock outlasts a generator's clean-up, without a cooldown", async () => {
    const chat = new Chat();
    const { result, isFree } = await call(() => new Response(chat.web(AbortSignal.abort())), {
      route: Get(),
    });
    const cancelled = cancel(result);
    await chat.stopping.promise;
    await sleep(30);
    expect(await isFree()).toBe(false);
    chat.saved.resolve();
    await cancelled;
    await eventually(isFree);
  });

  const { signal } = new AbortController();
  it.each<[string, () => MethodDecorator, () => unknown, (result: never) => unknown]>([
    ['a Response', Get, () => new Response(new Chat().started(signal)), cancel],
    [
      'a PassThrough',
      Get,
      () => new StreamableFile(new Chat().passThrough(signal)),
      (file: StreamableFile) => file.getStream().destroy(),
    ],
    ['an Observable', Sse, () => NEVER.pipe(startWith(1)), (events: Observable<1>) => firstValueFrom(events)],
  ])('%s that shows no end gets the cooldown, but not outside a route', async (_, route, work, leave) => {
    const [inRoute, inService] = [await call(work, { route: route() }), await call(work)];
    for (const { result } of [inRoute, inService]) await leave(result as never);
    await eventually(inService.isFree);
    await sleep(30);
    expect(await inRoute.isFree()).toBe(false);
  });

  it.each([
    ['at once', () => of(1)],
    ['later', () => from(sleep(1, 1))],
  ])('an event stream that completes %s has no cooldown', async (_, work) => {
    const { result, isFree } = await call(work, { route: Sse() });
    expect([await lastValueFrom(result), await isFree()]).toEqual([1, true]);
  });
});
