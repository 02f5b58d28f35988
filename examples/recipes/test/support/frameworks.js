// One route in each framework, through its wrapper or through `useForStream` alone. `produce(lease)` resolves
// with a Node stream, which is sent as server-sent events.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { Readable } from 'node:stream';
import express from 'express';
import fastify from 'fastify';
import { locked as inExpress } from 'holdfast/express';
import { locked as inFastify } from 'holdfast/fastify';
import { lockedStream as inHono } from 'holdfast/hono';
import { useForRequest, useForStream } from 'holdfast/http';
import { locked as inKoa } from 'holdfast/koa';

export { seated } from '../../src/on-demand/websocket-seat.ts';

const SSE = 'text/event-stream';

/** Each function returns a request listener. `packages` is the folder that has Koa and Hono. */
export function frameworksIn(packages) {
  const require = createRequire(`${packages}/`);

  // Express logs errors in every other environment.
  const withExpress = (route) => express().set('env', 'test').post('/', route);
  const withKoa = (route) => new (require('koa'))().use(route).callback();
  async function withFastify(route) {
    const app = await fastify().post('/', route);
    await app.ready();
    return app.routing;
  }
  const honoApp = (route) =>
    new (require('hono').Hono)().onError((_, c) => c.body(null, 500)).post('/', route);
  const withHono = (route) => require('@hono/node-server').getRequestListener(honoApp(route).fetch);
  const honoRoute = (lock, produce) =>
    inHono(
      () => lock,
      async (c, lease) => c.body(Readable.toWeb(await produce(lease)), 200, { 'content-type': SSE }),
    );
  /** Resolves when the response has ended. A client that leaves is no error. */
  function send(stream, res) {
    res.setHeader('content-type', SSE);
    return new Promise((resolve) => require('node:stream').pipeline(stream, res, resolve));
  }

  const listeners = {
    'Express, useForRequest': (lock, produce) =>
      withExpress(
        inExpress(
          () => lock,
          async (_, res, lease) => send(await produce(lease), res),
        ),
      ),
    'Express, useForStream': (lock, produce) =>
      withExpress(async (_, res) => (await useForStream(lock, produce)).pipe(res.type(SSE))),
    'Fastify, useForRequest': (lock, produce) =>
      withFastify(
        inFastify(
          () => lock,
          (_, reply, lease) => reply.type(SSE) && produce(lease),
        ),
      ),
    'Fastify, useForStream': (lock, produce) =>
      withFastify(async (_, reply) => {
        const stream = await useForStream(lock, produce);
        return reply.type(SSE).send(stream);
      }),
    'Koa, useForRequest': (lock, produce) =>
      withKoa(
        inKoa(
          () => lock,
          async (ctx, lease) => Object.assign(ctx, { type: SSE, body: await produce(lease) }),
        ),
      ),
    'Koa, useForStream': (lock, produce) =>
      withKoa(async (ctx) => Object.assign(ctx, { type: SSE, body: await useForStream(lock, produce) })),
    'Hono, useForRequest': (lock, produce) =>
      withHono(async ({ env: { outgoing } }) => {
        await useForRequest(lock, outgoing, async (lease) => send(await produce(lease), outgoing));
        return require('@hono/node-server/utils/response').RESPONSE_ALREADY_SENT;
      }),
    'Hono, useForStream': (lock, produce) => withHono(honoRoute(lock, produce)),
  };

  /** Each function returns a Lambda handler. */
  const adapters = {
    'serverless-express': async (title, ...route) =>
      require('@codegenie/serverless-express')({
        app: await listeners[title](...route),
        logSettings: { level: 'none' },
      }),
    'serverless-http': async (title, ...route) =>
      require('serverless-http')(await listeners[title](...route)),
    '@hono/aws-lambda': (_, ...route) => require('@hono/aws-lambda').handle(honoApp(honoRoute(...route))),
  };

  return { listeners, adapters, ws: require('ws') };
}

export async function listen(listener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${server.address().port}/` };
}
