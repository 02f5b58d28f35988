// @module-tag nightly
/** `holdfast/hono` with Hono 4 and version 1 of its Node.js server. The other tests use Hono 5. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Handler, MiddlewareHandler } from 'hono';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { eventually, installPackages } from '../../../../testkit/src/index.ts';
import { type Holdfast, type Lease, LeaseLostError, type Lock } from '../../../src/index.ts';
import { locked, lockedStream } from '../../../src/integrations/hono/index.ts';
import { open } from '../../behaviour/support/instance.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { createProject, ROOT } from '../support/project.ts';
import { serve } from './support/exchange.ts';

/** Longer than a test may take, so a lease that is not released fails it. */
const LONG = 600_000;

const PROGRAM = `
import { Holdfast } from 'holdfast';
import { locked, lockedStream } from 'holdfast/hono';
import { type Context, Hono } from 'hono';
import { hc } from 'hono/client';
import { streamSSE } from 'hono/streaming';
/** Unlike an annotation, this refuses a value of type any. */
declare function text<T extends string>(value: T, ...any: 0 extends 1 & T ? [never] : []): string;
const lock = (name: string) => Holdfast.inMemory().lock(name);
type Env = { Variables: { user: string } };
const app = new Hono<Env>()
  .get('/cart/:id', locked((c: Context<Env, '/cart/:id'>) => lock(text(c.req.param('id'))), (c, lease) =>
    c.json({ user: text(c.get('user')), name: text(lease.name) }, 200)))
  .get('/events', (_, next) => next(), lockedStream((c) => lock(text(c.req.path)), (c) =>
    streamSSE(c, (stream) => stream.writeSSE({ data: 'a' }))))
  .get('/busy', locked(() => lock('a'), (c) => c.json({ id: 'a' }, 200), {
    onBusy: (c, { code }) => c.json({ code }, 429) }));
async function call(client = hc<typeof app>('/')) {
  const cart = await client.cart[':id'].$get({ param: { id: '1' } });
  if (cart.status !== 503) text((await cart.json()).user);
  const busy = await client.busy.$get();
  return busy.status === 429 ? text((await busy.json()).code) : text((await busy.json()).id);
}`;

const redis = sharedServer();
let packages: string;

beforeAll(async () => {
  packages = await installPackages({ hono: '4.13.28', '@hono/node-server': '1.19.20' });
}, 360_000);

it('handlers and the RPC client keep their types', { timeout: 360_000 }, () => {
  using project = createProject(packages);
  const files = ['app.mts', 'app.cts'];
  for (const file of files) writeFileSync(join(project.path, file), PROGRAM);
  const compilerOptions = { module: 'nodenext', strict: true, noEmit: true, types: ['node'] };
  writeFileSync(join(project.path, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  const { status, stdout } = spawnSync(process.execPath, [tsc], { cwd: project.path, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

describe.each([1, 2])('over HTTP/%i', (version) => {
  let holdfast: Holdfast;
  let seat: Lock;
  let seatWithoutWait: Lock;

  beforeEach(async () => {
    const instance = await open(redis.port, { ttlMs: LONG, waitMs: LONG, cooldownMs: 20 });
    ({ holdfast } = instance);
    seat = holdfast.lock('seat');
    seatWithoutWait = holdfast.lock('seat', { waitMs: 0 });
    return () => instance[Symbol.asyncDispose]();
  });

  const load = (name: string) => createRequire(`${packages}/`)(name);
  const isHeld = async () => (await redis.command('EXISTS', 'seat')) === 1;
  const released = () => eventually(async () => !(await isHeld()));
  const waiting = (count: number) =>
    eventually(async () => (await holdfast.inspect('seat')).queueLength === count);

  /** Starts a server with one route, and sends it a request. */
  async function request(...handlers: (Handler | MiddlewareHandler)[]) {
    const { Hono } = load('hono');
    const app = new Hono().post('/', ...handlers);
    const send = await serve(load('@hono/node-server').getRequestListener(app.fetch), version);
    return await send();
  }

  /** A route that sends "first", and " last" after `finish()`. */
  function streamingRoute() {
    const { stream }: typeof import('hono/streaming') = load('hono/streaming');
    const [begun, finished] = [Promise.withResolvers<Lease>(), Promise.withResolvers<void>()];
    const route = lockedStream(
      () => seat,
      (c, lease) => {
        begun.resolve(lease);
        return stream(c, async (body) => {
          await body.write('first');
          await finished.promise;
          await body.write(' last');
        });
      },
    );
    return { route, lease: begun.promise, finish: finished.resolve };
  }

  async function startStream() {
    const { route, lease, finish } = streamingRoute();
    const exchange = await request(route);
    await eventually(() => exchange.received.body === 'first');
    return { ...exchange, lease: await lease, finish };
  }

  describe.each([
    ['locked', locked],
    ['lockedStream', lockedStream],
  ])('%s', (_, wrap) => {
    it('waits for the lock, runs the handler under it, and releases it', async () => {
      const holder = await seat.acquire();
      const { answer } = await request(
        wrap(
          () => seat,
          async (c) => c.json(await isHeld(), 201),
        ),
      );
      await waiting(1);
      await holder.release();
      expect(await answer).toMatchObject({ status: 201, type: 'application/json', body: 'true' });
      await released();
    });

    it('answers 503 if the lock is busy, or calls onBusy', async () => {
      await seat.acquire();
      const handler = vi.fn(() => new Response());
      const plain = await request(wrap(() => seatWithoutWait, handler));
      expect(await plain.answer).toMatchObject({ status: 503, retryAfter: '1' });
      const custom = await request(
        wrap(() => seatWithoutWait, handler, { onBusy: (c, { name }) => c.text(name, 429) }),
      );
      expect(await custom.answer).toMatchObject({ status: 429, body: 'AcquireTimeoutError' });
      expect(handler).not.toHaveBeenCalled();
    });

    it("passes the handler's error to Hono, and releases the lock", async () => {
      const { HTTPException } = load('hono/http-exception');
      const error = new HTTPException(409, { message: 'sold out' });
      const { answer } = await request(
        wrap(
          () => seat,
          () => Promise.reject(error),
        ),
      );
      expect(await answer).toMatchObject({ status: 409, body: 'sold out' });
      await released();
    });

    it('leaves the queue when the client leaves', async () => {
      await seat.acquire();
      const handler = vi.fn(() => new Response());
      const { leave } = await request(wrap(() => seat, handler));
      await waiting(1);
      await leave();
      await waiting(0);
      expect(handler).not.toHaveBeenCalled();
    });
  });

  it('a stream holds the lock until it ends', async () => {
    const { answer, finish } = await startStream();
    expect(await isHeld()).toBe(true);
    finish();
    expect(await answer).toMatchObject({ status: 200, body: 'first last', isComplete: true });
    await released();
  });

  it('a client that leaves a stream aborts the signal and frees the lock', async () => {
    const { leave, lease } = await startStream();
    await leave();
    await released();
    expect(lease.signal.aborted).toBe(true);
  });

  it('a lost lease cuts a stream off', async () => {
    // Hono's server logs a stream that fails.
    const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());
    const { answer, lease } = await startStream();
    await seat.forceRelease();
    await lease.renew();
    expect(lease.signal.reason).toBeInstanceOf(LeaseLostError);
    expect(await answer).toMatchObject({ body: 'first', isComplete: false });
  });

  it('a stream that middleware replaces frees the lock', async () => {
    const replace: MiddlewareHandler = async (c, next) => {
      await next();
      c.res = new Response('replaced');
    };
    const { answer } = await request(replace, streamingRoute().route);
    expect(await answer).toMatchObject({ body: 'replaced' });
    await released();
  });
});
