// Each framework's wrapper behind its compression, ETag, timeout and error middleware. Only /timeout has a
// timeout, and /error fails after the handler. `produce()` resolves with a string or a Node stream.
import { createRequire } from 'node:module';
import { pipeline, Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import fastify from 'fastify';
import { locked as inExpress } from 'holdfast/express';
import { locked as inFastify } from 'holdfast/fastify';
import { locked as inHono, lockedStream } from 'holdfast/hono';
import { useForStream } from 'holdfast/http';
import { locked as inKoa } from 'holdfast/koa';

const TIMEOUT_MS = 50;

function failOn(path) {
  if (path === '/error') throw new Error('declined');
}

/** Each function returns a request listener. `packages` is the folder that has the middleware. */
export function appsIn(packages) {
  const require = createRequire(`${packages}/`);

  const hono = (wrap) => (lock, produce) => {
    async function handler(c) {
      const body = await produce();
      return c.body(body.pipe ? Readable.toWeb(body) : body, 200, { 'content-type': 'text/plain' });
    }
    const app = new (require('hono').Hono)()
      .onError((error, c) => c.body(null, error.status ? 503 : 500))
      .use('/timeout', require('hono/timeout').timeout(TIMEOUT_MS))
      .use((c, next) => next().then(() => failOn(c.req.path)))
      .use(require('hono/compress').compress())
      .use('/etag', require('hono/etag').etag())
      .get(
        '*',
        wrap(() => lock, handler),
      );
    return require('@hono/node-server').getRequestListener(app.fetch);
  };

  return {
    Express(lock, produce) {
      async function handler(req, res) {
        const body = await produce();
        failOn(req.path);
        res.type('text');
        if (!body.pipe) res.send(body);
        else if (req.method === 'HEAD') res.end();
        else pipeline(body, res, () => {});
      }
      return express()
        .use('/timeout', require('connect-timeout')(TIMEOUT_MS))
        .use(require('compression')())
        .use(inExpress(() => lock, handler))
        .use((error, _req, res, _next) => res.headersSent || res.sendStatus(error.status ?? 500));
    },
    async Fastify(lock, produce) {
      const app = fastify();
      await app.register(require('@fastify/etag')).register(require('@fastify/compress'));
      const route = inFastify(
        () => lock,
        (_, reply) => reply.type('text/plain') && produce(),
      );
      app.addHook('onSend', async ({ url }, reply) => void (reply.statusCode === 200 && failOn(url)));
      await app.get('/timeout', { handlerTimeout: TIMEOUT_MS }, route).get('/*', route).ready();
      return app.routing;
    },
    Koa: (lock, produce) =>
      Object.assign(new (require('koa'))(), { silent: true })
        // Koa has no timeout middleware of its own.
        .use((ctx, next) =>
          ctx.path === '/timeout'
            ? Promise.race([next(), sleep(TIMEOUT_MS).then(() => ctx.throw(503))])
            : next(),
        )
        .use((ctx, next) => next().then(() => failOn(ctx.path)))
        .use(require('koa-compress')())
        .use(require('koa-conditional-get')())
        .use(require('@koa/etag')())
        .use(
          inKoa(
            () => lock,
            async (ctx) => Object.assign(ctx, { type: 'text', body: await produce() }),
          ),
        )
        .callback(),
    'Hono, locked': hono(inHono),
    'Hono, lockedStream': hono(lockedStream),
    'Hono, useForStream alone': hono((lockOf, handler) => (c) => useForStream(lockOf(), () => handler(c))),
  };
}
