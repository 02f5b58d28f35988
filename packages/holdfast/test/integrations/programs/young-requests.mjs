/** Reports how many of the buffers that finished requests refer to are left after minor garbage collections alone. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import express from 'express';
import Fastify from 'fastify';
import { Holdfast } from 'holdfast';
import { locked as forExpress } from 'holdfast/express';
import { locked as forFastify } from 'holdfast/fastify';
import { locked as forHono } from 'holdfast/hono';
import { useForStream } from 'holdfast/http';
import { locked as forKoa } from 'holdfast/koa';
import { Hono } from 'hono';
import Koa from 'koa';
import { CALLS, countLeft, newBuffer } from '../../behaviour/programs/young-garbage.mjs';

const holdfast = Holdfast.inMemory({ ttlMs: 600_000 });
const lock = () => holdfast.lock('route');

/** `Readable.from` would not do, since it keeps its own stream until a full collection. */
const stream = () =>
  new Readable({
    read() {
      this.push('ok');
      this.push(null);
    },
  });
const webStream = () =>
  new ReadableStream({
    pull(controller) {
      controller.enqueue(Buffer.from('ok'));
      controller.close();
    },
  });

const inExpress = (handler) => express().get('/', forExpress(lock, handler));
const inKoa = (body) => new Koa().use(forKoa(lock, async (context) => (context.body = body()))).callback();
const inFastify = async (handler) => (await Fastify().get('/', forFastify(lock, handler)).ready()).routing;

/** Passes Node's response as Hono's server for Node.js does. */
function inHono(handler) {
  const app = new Hono().get('/', forHono(lock, handler));
  return async (_, outgoing) => outgoing.end(await (await app.request('/', {}, { outgoing })).text());
}

const listeners = {
  'Express, text': inExpress(async (_, response) => response.end('ok')),
  'Express, stream': inExpress(async (_, response) => stream().pipe(response)),
  'Fastify, text': await inFastify(async () => 'ok'),
  'Fastify, stream': await inFastify(async () => stream()),
  'Koa, text': inKoa(() => 'ok'),
  'Koa, stream': inKoa(stream),
  'Hono, text': inHono(async (c) => c.text('ok')),
  'Hono, stream': inHono(async (c) => c.body(webStream())),
  async useForStream(request, response) {
    const body = await useForStream(lock(), ({ signal }) => {
      signal.addEventListener('abort', () => request);
      return webStream();
    });
    response.end(await new Response(body).text());
  },
};

const left = {};
for (const [kind, listener] of Object.entries(listeners)) {
  const server = createServer((request, response) =>
    listener(Object.assign(request, { buffer: newBuffer() }), response),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect(server.address().port, '127.0.0.1');
  left[kind] = await countLeft(async () => {
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    for (let reply = ''; !/^HTTP\/1.1 200 .*ok(\r\n0\r\n\r\n)?$/s.test(reply);)
      reply += await once(socket, 'data');
  });
  socket.destroy();
  server.close();
}
await holdfast.close();
process.send({ calls: CALLS, left });
