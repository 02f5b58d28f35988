/** What becomes of the lock if the client leaves a handler that has not begun to answer. */
import { once } from 'node:events';
import { createServer, request, ServerResponse } from 'node:http';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import express, { type Request, type Response } from 'express';
import { beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { type Holdfast, type Lease, LeaseLostError } from '../../../src/index.ts';
import { locked } from '../../../src/integrations/express/index.ts';
import { useForRequest } from '../../../src/integrations/http/index.ts';
import { open } from '../../behaviour/support/instance.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { listen, serve } from './support/exchange.ts';

/** Longer than a test may take, so a lock that waits for its cooldown fails it. */
const LONG = 600_000;
const redis = sharedServer();
let holdfast: Holdfast;

beforeEach(async () => {
  await redis.command('DEL', 'account');
  const instance = await open(redis.port, { ttlMs: LONG, waitMs: LONG, cooldownMs: LONG });
  ({ holdfast } = instance);
  return () => instance[Symbol.asyncDispose]();
});

const account = () => holdfast.lock('account');
const isHeld = async () => (await redis.command('EXISTS', 'account')) === 1;
/** Resolves with whether the lock stays taken for long enough that a release would have arrived. */
const staysTaken = () =>
  account()
    .use(() => false, { waitMs: 100 })
    .catch((error: Error) => error.name === 'AcquireTimeoutError');

type Handler = (req: Request, res: Response, lease: Lease) => unknown;

/** Sends a request to an Express route, and leaves once its handler has begun. */
async function leaveRoute(handler: Handler, abortOnDisconnect = false) {
  const begun = Promise.withResolvers<void>();
  const announcing: Handler = (...args) => {
    begun.resolve();
    return handler(...args);
  };
  const send = await serve(express().post('/', locked(account, announcing, { abortOnDisconnect })));
  const exchange = await send();
  await begun.promise;
  await exchange.leave();
  return send;
}

describe.each([false, true])('in Express, with abortOnDisconnect: %s', (abortOnDisconnect) => {
  it.each(['before', 'after'])('a deposit that begins %s its client leaves is not lost', async (when) => {
    let balance = 0;
    const database = Promise.withResolvers<void>();
    function deposit(res: Response): void {
      const before = balance;
      void database.promise.then(() => {
        balance = before + 100;
        res.json(balance);
      });
    }
    let calls = 0;
    const send = await leaveRoute(async (_, res) => {
      if (calls++ === 0 && when === 'after') await once(res, 'close');
      deposit(res);
    }, abortOnDisconnect);
    const { answer } = await send();
    expect(await staysTaken()).toBe(true);
    expect(calls).toBe(1);
    database.resolve();
    expect(await answer).toMatchObject({ status: 200, body: '200' });
  });

  it.each<[string, Handler]>([
    ['an event stream', (_, res) => res.type('text/event-stream').flushHeaders()],
    ['an event stream that has had no event', (_, res) => void res.type('text/event-stream')],
    ['a response that has begun', (_, res) => void res.write('first,')],
    [
      'a download that has had no chunk',
      (_, res) => void pipeline(Readable.fromWeb(new ReadableStream()), res).catch(() => {}),
    ],
    ['a broadcast that has had no chunk', (_, res) => void new PassThrough().pipe(res)],
    ['a handler that answers before it returns', (_, res) => once(res, 'close').then(() => res.json(1))],
    ['a handler that fails', (_, res) => once(res, 'close').then(() => Promise.reject({ status: 404 }))],
    [
      'a callback that answers at the abort',
      (_, res, { signal }) => signal.addEventListener('abort', () => res.sendStatus(502)),
    ],
  ])('the lock of %s is free at once', async (_, handler) => {
    await leaveRoute(handler, abortOnDisconnect);
    await eventually(async () => !(await isHeld()));
  });
});

it.each<[string, Handler]>([
  ['rejects', (_, __, { signal }) => once(new PassThrough(), 'never', { signal })],
  ['returns', (_, __, { signal }) => once(signal, 'abort')],
  ['checks the signal and returns', (_, res, { signal }) => once(res, 'close').then(() => signal.aborted)],
])(
  'with abortOnDisconnect, the lock of a handler that %s at the abort is free at once',
  async (_, handler) => {
    await leaveRoute(handler, true);
    await eventually(async () => !(await isHeld()));
  },
);

it('with abortOnDisconnect, a check of the signal before the client leaves does not free the lock', async () => {
  const begun = Promise.withResolvers<Response>();
  await leaveRoute(async (_, res, { signal }) => {
    signal.throwIfAborted();
    await once(res, 'close');
    begun.resolve(res);
  }, true);
  const response = await begun.promise;
  expect(await staysTaken()).toBe(true);
  response.end();
  await eventually(async () => !(await isHeld()));
});

it('a drain waits for the callback', async () => {
  const begun = Promise.withResolvers<Response>();
  await leaveRoute((_, res) => begun.resolve(res));
  await using other = await open(redis.port);
  const closing = holdfast.close({ drainMs: LONG });
  await expect(other.holdfast.lock('account').acquire({ waitMs: 100 })).rejects.toThrow(/account/);
  (await begun.promise).end();
  await closing;
  expect(await isHeld()).toBe(false);
});

describe.each([1, 2])('useForRequest over HTTP/%i', (version) => {
  /** Resolves once the client has left a function that does not answer. */
  async function leave(options?: { cooldownMs: number }) {
    const begun = Promise.withResolvers<{ response: ServerResponse; lease: Lease }>();
    let call: Promise<unknown> | undefined;
    const send = await serve((_, response) => {
      const fn = (lease: Lease) => begun.resolve({ response, lease });
      call = useForRequest(account(), response, fn, options).catch((error) => error);
    }, version);
    const exchange = await send();
    const given = await begun.promise;
    await exchange.leave();
    return { ...given, call };
  }

  it('holds the lock until a callback ends the response', async () => {
    const { response, lease, call } = await leave();
    expect([await staysTaken(), lease.signal.aborted]).toEqual([true, true]);
    response.writeHead(200);
    expect(await staysTaken()).toBe(true);
    response.end('done');
    expect([await call, await isHeld()]).toEqual([true, false]);
  });

  it('releases after the cooldown if nothing ends the response', async () => {
    const { call } = await leave({ cooldownMs: 50 });
    expect([await call, await isHeld()]).toEqual([true, false]);
  });

  it('stops waiting when the lease is lost', async () => {
    const { lease, call } = await leave();
    await redis.command('DEL', 'account');
    await lease.renew();
    expect(await call).toBeInstanceOf(LeaseLostError);
  });

  it('releases at once if the function itself answers a client that has left', async () => {
    let call: Promise<boolean> | undefined;
    const send = await serve((_, response) => {
      call = useForRequest(account(), response, () =>
        once(response, 'close').then(() => response.end('late')),
      );
    }, version);
    const exchange = await send();
    await eventually(isHeld);
    await exchange.leave();
    await call;
    expect(await isHeld()).toBe(false);
  });
});

it('the lock of a WebSocket is free when its socket closes', async () => {
  let call: Promise<boolean> | undefined;
  const server = createServer().on('upgrade', (incoming, socket) => {
    const response = new ServerResponse(incoming);
    response.assignSocket(incoming.socket);
    call = useForRequest(account(), response, () => {
      socket.resume().on('end', () => socket.destroy());
      socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    });
  });
  const headers = { connection: 'Upgrade', upgrade: 'websocket' };
  const [, socket] = await once(request(await listen(server), { headers }).end(), 'upgrade');
  expect(await isHeld()).toBe(true);
  socket.end();
  expect([await call, await isHeld()]).toEqual([true, false]);
});
