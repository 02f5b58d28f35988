/** After a client has left, a route's lock outlasts the clean-up of its body, for every kind of body. */
import { createServer, get } from 'node:http';
import { PassThrough, pipeline, Readable, Stream } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { eventually, installPackages } from '../../../../testkit/src/index.ts';
import { Holdfast, type Lease } from '../../../src/index.ts';
import * as express from '../../../src/integrations/express/index.ts';
import * as fastify from '../../../src/integrations/fastify/index.ts';
import * as hono from '../../../src/integrations/hono/index.ts';
import * as koa from '../../../src/integrations/koa/index.ts';
import { blocked, Chat } from './support/chats.ts';
import { listen, serve } from './support/exchange.ts';

const { APPS, loaderIn, PACKAGES } = await import(new URL('./support/frameworks.mjs', import.meta.url).href);

// biome-ignore lint/suspicious/noExplicitAny: the frameworks are installed on demand
type Any = any;
type Framework = keyof typeof WRAPPERS;
/** `to` is the framework's response, reply or context. */
type Way = (to: Any, chat: Chat, signal: AbortSignal) => unknown;

/** Longer than a test may take. */
const LONG = 600_000;
const WRAPPERS = { express, fastify, koa, hono };
const MODULES = { express: 'express5', fastify: 'fastify5', koa: 'koa', hono: 'hono' };

let load: (name: string) => Any;

beforeAll(async () => {
  load = loaderIn(await installPackages(PACKAGES));
}, 360_000);

async function setUp(framework: Framework, way: Way, cooldownMs: number) {
  const holdfast = Holdfast.inMemory({ ttlMs: LONG, cooldownMs });
  const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
  const chat = new Chat();
  onTestFinished(async () => {
    chat.saved.resolve();
    await holdfast.close();
    logged.mockRestore();
  });
  const leases: Lease[] = [];
  const route = (WRAPPERS[framework].locked as Any)(
    () => holdfast.lock('chat'),
    (...args: Any[]) => {
      leases.push(args.at(-1));
      return way(args.at(-2), chat, args.at(-1).signal);
    },
  );
  const isFree = async () => (await holdfast.lock('chat').tryUse(() => {})).acquired;
  return { holdfast, chat, leases, route, isFree };
}

/** Sends a request, and leaves after the first chunk. */
async function leave(framework: Framework, way: Way, cooldownMs: number) {
  const state = await setUp(framework, way, cooldownMs);
  const send = await serve(await APPS[framework](load(MODULES[framework]), state.route, undefined, { load }));
  const client = await send();
  await eventually(() => client.received.body);
  await client.leave();
  return state;
}

const rows = (ways: Partial<Record<Framework, Record<string, Way>>>) =>
  Object.entries(ways).flatMap(([framework, named]) =>
    Object.entries(named).map(([title, way]) => [framework as Framework, title, way] as const),
  );
/** The same bodies for Fastify and Koa. */
const given = (bodies: Record<string, (chat: Chat, signal: AbortSignal) => unknown>) => {
  const each = (give: (to: Any, body: unknown) => unknown): Record<string, Way> =>
    Object.fromEntries(
      Object.entries(bodies).map(([title, body]) => [
        title,
        (to, chat, signal) => give(to, body(chat, signal)),
      ]),
    );
  return {
    fastify: each(async (reply, body) => reply.send(body)),
    koa: each((ctx, body) => (ctx.body = body)),
  };
};
const streaming = () => load('hono/streaming');

const SHOWING_THEIR_END = [
  ...rows(
    given({
      "a generator's Node stream": (chat, signal) => chat.node(signal),
      'a chain of pipes': (chat, signal) => chat.node(signal).pipe(new PassThrough()),
      'a pipeline': (chat, signal) => pipeline(chat.node(signal), new PassThrough(), () => {}),
    }),
  ),
  ...rows({
    express: {
      'a pipe': (res, chat, signal) => chat.node(signal).pipe(res),
      'a pipeline that is not awaited': (res, chat, signal) => pipeline(chat.node(signal), res, () => {}),
    },
    fastify: { 'a returned stream': (_, chat, signal) => chat.node(signal) },
    hono: {
      "a generator's stream": (c, chat, signal) => c.body(chat.web(signal)),
      'a chunked Response': (_, chat, signal) =>
        new Response(chat.web(signal), { headers: { 'transfer-encoding': 'chunked' } }),
    },
  }),
];

const SHOWING_NOTHING = [
  ...rows(
    given({
      'a PassThrough': (chat, signal) => chat.passThrough(signal),
      'a Readable with push': (chat, signal) => chat.pushed(signal),
      'a web stream': (chat, signal) => chat.web(signal),
      'a Response': (chat, signal) => new Response(chat.started(signal)),
    }),
  ),
  ...rows({
    fastify: {
      'a stream that has only pipe': (_, chat, signal) => {
        const stream = new Stream();
        void chat.write(signal, (chunk) => sleep(1).then(() => stream.emit('data', chunk)));
        return stream;
      },
      'a callback': (reply, chat, signal) => void chat.write(signal, (chunk) => reply.raw.write(chunk)),
      'a hijacked reply': async (reply, chat, signal) => {
        const { raw } = reply.hijack();
        void chat.write(signal, (chunk) => raw.write(chunk));
      },
      'a callback, and reply as the result': async (reply, chat, signal) => {
        void chat.write(signal, (chunk) => reply.raw.write(chunk));
        return reply;
      },
    },
    koa: {
      'respond = false': (ctx, chat, signal) => {
        ctx.respond = false;
        void chat.write(signal, (chunk) => ctx.res.write(chunk));
      },
    },
    hono: {
      stream: (c, chat, signal) =>
        streaming().stream(c, (out: Any) => chat.write(signal, (chunk) => out.write(chunk))),
      streamSSE: (c, chat, signal) =>
        streaming().streamSSE(c, (out: Any) => chat.write(signal, () => out.writeSSE({ data: 'word' }))),
      'a loop in start': (c, chat, signal) => c.body(chat.started(signal)),
      'a TransformStream': (c, chat, signal) => c.body(chat.transformed(signal)),
      RESPONSE_ALREADY_SENT: (c, chat) => {
        void chat.write(c.req.raw.signal, (chunk) => c.env.outgoing.write(chunk));
        return load('@hono/node-server/utils/response').RESPONSE_ALREADY_SENT;
      },
    },
  }),
];

describe('a body that shows its end', () => {
  it.each(SHOWING_THEIR_END)('%s: %s keeps the lock until then, without a cooldown', async (name, _, way) => {
    const { chat, leases, isFree } = await leave(name, way, LONG);
    await chat.stopping.promise;
    await sleep(30);
    expect([await isFree(), leases[0]?.isHeld]).toEqual([false, true]);
    chat.saved.resolve();
    await eventually(isFree);
  });

  it.each(SHOWING_THEIR_END.filter(([, title]) => title.includes('generator')))(
    '%s: %s may take longer than the cooldown',
    async (name, _, way) => {
      const { chat, isFree } = await leave(name, way, 0);
      await chat.stopping.promise;
      await sleep(30);
      expect(await isFree()).toBe(false);
    },
  );

  it('a generator that is blocked for good frees the lock all the same', async () => {
    const states = await Promise.all([
      leave('fastify', () => Readable.from(blocked()), 0),
      leave('koa', (ctx) => (ctx.body = Readable.from(blocked())), 0),
      leave('hono', (c) => c.body(ReadableStream.from(blocked())), 0),
      leave('express', (res) => pipeline(Readable.from(blocked()), res, () => {}), 0),
    ]);
    for (const { isFree } of states) expect(await eventually(isFree, { withinMs: 20_000 })).toBe(true);
  }, 30_000);
});

describe('a body that does not show its end', () => {
  it.each(SHOWING_NOTHING)(
    '%s: %s keeps the lock for the cooldown, or until close()',
    async (name, _, way) => {
      const { holdfast, chat, leases, isFree } = await leave(name, way, LONG);
      await chat.stopping.promise;
      await sleep(30);
      expect([await isFree(), leases[0]?.isHeld]).toEqual([false, true]);
      await holdfast.close();
      expect(leases[0]?.isHeld).toBe(false);
    },
  );

  it.each(SHOWING_NOTHING)('%s: %s frees the lock after the cooldown', async (name, _, way) => {
    const { isFree } = await leave(name, way, 20);
    expect(await eventually(isFree)).toBe(true);
  });

  it.each(['fastify', 'koa', 'hono'] as const)('%s: a complete response has no cooldown', async (name) => {
    const body = () => ReadableStream.from([Buffer.from('a'), Buffer.from('b')]) as ReadableStream;
    const way: Way = (to) => (name === 'koa' ? Object.assign(to, { body: body() }) : new Response(body()));
    const { route, isFree } = await setUp(name, way, LONG);
    const send = await serve(await APPS[name](load(MODULES[name]), route, undefined, { load }));
    expect(await (await send()).answer).toMatchObject({ body: 'ab', isComplete: true });
    await eventually(isFree);
  });
});

describe.each(['end', 'error'])('a client that leaves as the handler returns, with an %s,', (event) => {
  /** The handler goes on when the socket has the news, which is before the response closes. */
  async function leaveEarly(name: Framework, way: Way) {
    const state = await setUp(
      name,
      async (to, chat, signal) => {
        await new Promise((resolve) => (to.raw ?? to.res).socket.once(event, resolve));
        return way(to, chat, signal);
      },
      LONG,
    );
    const { route, leases } = state;
    const module = load(MODULES[name]);
    const listener =
      name === 'koa' ? new module().use(route).callback() : (await module().get('/', route).ready()).routing;
    const request = get(await listen(createServer(listener))).on('error', () => {});
    await eventually(() => leases.length > 0);
    if (event === 'end') request.destroy();
    else request.socket?.resetAndDestroy();
    return state;
  }

  it.each(SHOWING_NOTHING.filter(([, title]) => /PassThrough|a Response/.test(title)))(
    '%s: stops %s under the lock',
    async (name, _, way) => {
      const { leases, isFree } = await leaveEarly(name, way);
      await eventually(async () => leases[0]?.signal.aborted || (await isFree()));
      await sleep(30);
      expect([await isFree(), leases[0]?.signal.aborted]).toEqual([false, true]);
    },
  );

  it('koa: causes no cooldown for a value', async () => {
    const { isFree } = await leaveEarly('koa', (ctx) => (ctx.body = 'all'));
    expect(await eventually(isFree)).toBe(true);
  });
});

describe('a complete response without the body', () => {
  async function ask(name: Framework, route: Any, init: RequestInit, options = {}): Promise<number> {
    const module = load(MODULES[name]);
    const listeners: Record<string, () => Any> = {
      fastify: async () => (await module().get('/', options, route).ready()).routing,
      koa: () => new module().use(route).callback(),
      hono: () =>
        load('@hono/node-server').getRequestListener(new module.Hono().get('/', route).fetch, {
          overrideGlobalObjects: false,
        }),
    };
    const response = await fetch(await listen(createServer(await listeners[name]?.())), init);
    await response.text();
    return response.status;
  }
  /** A stream whose generator has begun. */
  const begun = (chat: Chat, signal: AbortSignal) => {
    const stream = chat.node(signal);
    stream.read(0);
    return stream;
  };

  it.each<[Framework, string, Way, string]>([
    ['fastify', 'HEAD', (_, chat, signal) => begun(chat, signal), 'HEAD'],
    ['fastify', '204', (reply, chat, signal) => reply.code(204).send(begun(chat, signal)), 'GET'],
    ['koa', 'HEAD', (ctx, chat, signal) => (ctx.body = begun(chat, signal)), 'HEAD'],
    ['hono', 'HEAD', (c, chat, signal) => c.body(chat.web(signal)), 'HEAD'],
  ])('%s: after a %s, the stream stops under the lock', async (name, _, way, method) => {
    const { route, chat, isFree } = await setUp(name, way, LONG);
    await ask(name, route, { method });
    await chat.stopping.promise;
    await sleep(30);
    expect(await isFree()).toBe(false);
    chat.saved.resolve();
    await eventually(isFree);
  });

  it.each(SHOWING_NOTHING.filter(([, title]) => /PassThrough|web stream|streamSSE/.test(title)))(
    '%s: a HEAD for %s aborts the signal, and has no cooldown',
    async (name, _, way) => {
      const { route, leases, isFree } = await setUp(name, way, LONG);
      await ask(name, route, { method: 'HEAD' });
      await eventually(isFree);
      expect(leases[0]?.signal.aborted).toBe(true);
    },
  );

  it.each(['passThrough', 'started'] as const)(
    "a stream that is returned after Fastify's handlerTimeout is stopped: %s",
    async (kind) => {
      const answered = Promise.withResolvers<void>();
      const way: Way = (_, chat, signal) => answered.promise.then(() => chat[kind](signal));
      const { route, chat, isFree } = await setUp('fastify', way, LONG);
      expect(await ask('fastify', route, {}, { handlerTimeout: 300 })).toBe(503);
      answered.resolve();
      await chat.stopping.promise;
      await eventually(isFree);
    },
  );
});

it("Hono's RESPONSE_ALREADY_SENT keeps the lock until Node's response has ended", async () => {
  const way: Way = (c, chat) => {
    c.env.outgoing.write('first');
    void chat.saved.promise.then(() => c.env.outgoing.end('last'));
    return load('@hono/node-server/utils/response').RESPONSE_ALREADY_SENT;
  };
  const { route, chat, isFree } = await setUp('hono', way, LONG);
  const client = await (await serve(await APPS.hono(load('hono'), route, undefined, { load })))();
  await eventually(() => client.received.body);
  await sleep(30);
  expect(await isFree()).toBe(false);
  chat.saved.resolve();
  expect(await client.answer).toMatchObject({ body: 'firstlast', isComplete: true });
  await eventually(isFree);
});
