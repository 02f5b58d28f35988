// The same routes in Express or Fastify. A request names its job and its plan in the query.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import express from 'express';
import fastify from 'fastify';
import { locked as inExpress } from 'holdfast/express';
import { locked as inFastify } from 'holdfast/fastify';
import { shutDownGracefully } from 'holdfast/shutdown';

export default async ({ holdfast, work, record }) => {
  const optionsOf = ({ query }) => JSON.parse(query.options);
  const cart = (request) => {
    record('arrived', { job: request.query.job });
    return holdfast.lock('cart', optionsOf(request));
  };
  const exports = (request) => holdfast.semaphore('exports', { limit: 2, ...optionsOf(request) });

  async function checkOut({ query }, { signal }) {
    await work(query.job, JSON.parse(query.plan), signal);
    return { job: query.job };
  }

  /** Returns at once. The work continues until its plan or the response ends. */
  function download({ query }, response) {
    const stream = new PassThrough();
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    stream.write('first,');
    work(query.job, JSON.parse(query.plan), closed.signal).then(
      () => stream.end('last'),
      () => stream.destroy(),
    );
    return stream;
  }

  /** With `late`, it ends only when the client has left. */
  async function logIn({ query, socket }) {
    if (!query.late) return;
    record('logging in');
    await new Promise((resolve) => socket.once('close', resolve));
  }

  async function startExpress() {
    const app = express().use(express.json(), (req, _, next) => logIn(req).then(next));
    app.post(
      '/checkout',
      inExpress(cart, async (req, res, lease) => res.json(await checkOut(req, lease))),
    );
    app.post(
      '/export',
      inExpress(exports, (req, res) => download(req, res).pipe(res)),
    );
    const server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return server;
  }

  async function startFastify() {
    const app = fastify().addHook('preHandler', logIn);
    app.post(
      '/checkout',
      inFastify(cart, (request, _, lease) => checkOut(request, lease)),
    );
    app.post(
      '/export',
      inFastify(exports, async (request, reply) => download(request, reply.raw)),
    );
    await app.listen({ port: 0, host: '127.0.0.1' });
    return app.server;
  }

  const server = await (process.env.FRAMEWORK === 'Express' ? startExpress() : startFastify());
  const { port } = server.address();
  record('listening', { port });
  shutDownGracefully(holdfast, { server });
  return {
    waiting: async () => (await holdfast.inspect('cart')).queueLength ?? 0,
  };
};
