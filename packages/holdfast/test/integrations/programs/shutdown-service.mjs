// A service with holdfast/shutdown. Its arguments choose the parts, and it reports events as IPC messages.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { Holdfast } from 'holdfast';
import { shutDownGracefully } from 'holdfast/shutdown';
import { Redis } from 'ioredis';

const LONG = 600_000;
const { port, prefix, parts, packages, tls, graceMs = LONG } = JSON.parse(process.argv[2]);
const load = (name) => createRequire(`${packages}/`)(name);
const connection = { host: '127.0.0.1', port };
const redis = new Redis(connection).on('error', () => {});
await redis.ping();
const commandTimeoutMs = parts.includes('impatient') ? 1_000 : LONG;
const holdfast = new Holdfast(redis, { prefix, ttlMs: LONG, waitMs: LONG, commandTimeoutMs });
// The listener stays, and keeps the IPC channel open like that of a cluster worker.
const released = new Promise((resolve) => process.on('message', resolve));
const never = () => new Promise(() => {});
const order = () => holdfast.lock('cart').use(() => redis.incr(`${prefix}-orders`).then(String));
const options = { graceMs, afterDrain: () => redis.disconnect() };

async function handle({ url }, response) {
  if (url === '/large') return response.end(Buffer.alloc(32e6));
  if (url === '/stream') response.write('.');
  if (url !== '/') {
    process.send('request');
    await released;
  }
  const body = await order();
  if (!response.headersSent) response.writeHead(200, { connection: 'keep-alive' });
  response.end(body);
}

async function listen(server) {
  options.server = Object.assign(server, { keepAliveTimeout: LONG });
  await once(server.listen(0, '127.0.0.1'), 'listening');
}

async function blocked(name, callOptions) {
  await redis.set(`${prefix}:${name}`, 'another process', 'PX', LONG);
  const report = (outcome) => process.send(`${name}: ${outcome}`);
  holdfast
    .lock(name)
    .use(() => report('ran'), callOptions)
    .catch((error) => report(error.name));
}

const PARTS = {
  impatient() {},
  http: () => listen(createServer(handle)),
  https: () =>
    listen(createTlsServer({ cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile) }, handle)),
  async express() {
    const app = (await import('express')).default();
    await listen(createServer(app.get('/', async (_, response) => response.send(await order()))));
  },
  async fastify() {
    const app = (await import('fastify')).default().get('/', order);
    app.addHook('onClose', async () => redis.disconnect());
    await app.listen({ host: '127.0.0.1', port: 0 });
    Object.assign(options, { server: app.server, afterDrain: () => app.close() });
  },
  ws() {
    const wss = new (load('ws').WebSocketServer)({ server: options.server });
    wss.on('connection', (ws) => ws.on('close', order).on('close', () => sleep(50).then(order)));
    options.beforeDrain = () => {
      for (const ws of wss.clients) ws.close(1001);
    };
  },
  bullmq() {
    const job = () => released.then(order);
    const worker = new (load('bullmq').Worker)(prefix, job, { connection, concurrency: 5 });
    options.beforeDrain = () => worker.close();
  },
  leader: () =>
    new Promise((elected) => {
      void holdfast.lead('leader', ({ signal }) => {
        elected();
        return once(signal, 'abort');
      });
    }),
  job: () =>
    new Promise((started) => {
      void holdfast.lock('report').use(async ({ signal }) => {
        started();
        await released;
        console.log(signal.aborted ? 'aborted' : 'finished');
      });
    }),
  accepted() {
    const work = () => released.then(() => sleep(20)).then(() => redis.incr(`${prefix}-orders`));
    const kinds = [
      () => holdfast.lock('cart').use(work),
      () => holdfast.lock('local', { localTurns: true }).use(work),
      () => holdfast.semaphore('permits', { limit: 1 }).use(work),
    ];
    for (const call of kinds) for (const _ of [1, 2, 3]) void call();
  },
  // Its second request is made only after the signal.
  async acceptedSet() {
    const leases = await Promise.all(['a', 'b'].map((name) => holdfast.lock(name).acquire()));
    void holdfast.all(['a', 'b']).use(() => redis.incr(`${prefix}-orders`));
    void released.then(async () => {
      for (const lease of leases) await sleep(100).then(() => lease.release());
    });
    while ((await holdfast.inspect('a')).queueLength === 0) await sleep(5);
  },
  // The blocking command delays the reply to its first request, as a slow link would.
  async unansweredSet() {
    const lease = await holdfast.lock('a').acquire();
    options.beforeDrain = () => {
      void redis.blpop(`${prefix}-empty`, 0.2).then(() => sleep(200).then(() => lease.release()));
      void holdfast.all(['a', 'b']).use(() => redis.incr(`${prefix}-orders`));
    };
  },
  // At any moment, one of them holds its first lock and waits for the second.
  async setLoops() {
    await redis.set(`${prefix}:taken`, 'another process', 'PX', LONG);
    const loop = async (name, waitMs) => {
      const set = holdfast.all([name, 'taken'], { waitMs });
      while ((await set.acquire().catch((error) => error.name)) !== 'ClosedError');
    };
    for (const waitMs of [503, 701, 907, 1_103]) void loop(`a${waitMs}`, waitMs);
    await sleep(100);
  },
  blocked: () => blocked('finite'),
  standby: () => blocked('infinite', { waitMs: Infinity }),
  stoppable: () => blocked('stoppable', { signal: shutDownGracefully(holdfast) }),
  uncaught() {
    const guide = readFileSync(new URL('../../../../../docs/guides/shutdown.md', import.meta.url), 'utf8');
    new Function(/^process\.on\('uncaughtException'.*?^\}\);/ms.exec(guide)[0])();
    process.once('SIGUSR2', () => Promise.reject(new Error('a bug')));
  },
  repeatsSigint: () =>
    process.once('SIGINT', () => {
      process.kill(process.pid, 'SIGINT');
      // A busy process sees the repeat late.
      queueMicrotask(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100));
    }),
  exitsAtOnce: () => process.on('SIGTERM', () => process.exit(0)),
  exitsSoon: () => process.on('SIGTERM', () => setTimeout(() => process.exit(0), 50)),
  exitsAfterClosing: () =>
    process.on('SIGTERM', () => holdfast.close({ drainMs: LONG }).then(() => process.exit(0))),
  exitsWithoutSignal: () => void released.then(() => process.exit(0)),
  exitsAfterDisconnecting: () =>
    void released.then(() => process.once('disconnect', () => process.exit(0)).disconnect()),
  // A job of one instance that takes a lock of another, after the signal.
  twoInstances: () =>
    new Promise((started) => {
      const jobs = new Holdfast(redis, { prefix: `${prefix}-jobs`, ttlMs: LONG });
      options.beforeDrain = () => jobs.close({ drainMs: LONG });
      void jobs.lock('report').use(async () => {
        started();
        await released;
        await sleep(200);
        await order();
      });
    }),
  earlierCall: () => shutDownGracefully(holdfast, { afterDrain: () => redis.disconnect() }),
  lateStart() {
    options.server = createServer(handle);
    options.beforeDrain = () => listen(options.server);
    options.afterDrain = () => shutDownGracefully(holdfast, { afterDrain: () => redis.disconnect() });
  },
  unawaitedCleanup: () => (options.beforeDrain = () => void Promise.all([order(), order(), order()])),
  beforeThrows: () => (options.beforeDrain = () => JSON.parse('{')),
  afterRejects() {
    options.afterDrain = async () => {
      redis.disconnect();
      throw new Error('the pool is broken');
    };
  },
  beforeHangs: () => (options.beforeDrain = never),
  afterHangs: () => (options.afterDrain = () => never(redis.disconnect())),
  clientStaysOpen: () => (options.afterDrain = undefined),
};
for (const part of parts) await PARTS[part]();

const stopping = shutDownGracefully(holdfast, options);
stopping.addEventListener('abort', () => process.send(stopping.reason.name));
process.send(options.server?.address()?.port ?? 0);
