// Serves one Express route under `locked`, and disconnects its client. Prints `survived` unless that ends the
// process, and whether Node's methods are its own again.
// Arguments: the name of the route, and optionally a module that is loaded first.
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { get } from 'node:http';
import { Duplex, PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { Holdfast } from 'holdfast';
import { locked } from 'holdfast/express';

const [name, preload] = process.argv.slice(2);
const neighbour = preload && (await import(preload));
const aborted = (signal) => once(signal, 'abort');
const work = (signal) => sleep(600_000, undefined, { signal });
/** Fails at the abort, like the body of a `fetch`. */
const source = (signal) =>
  Readable.fromWeb(
    new ReadableStream({
      start: (body) => signal?.addEventListener('abort', () => body.error(signal.reason)),
    }),
  );
const failsWith = (error) => (_, signal) => void aborted(signal).then(() => Promise.reject(error));
const stoppable = (route) => Object.assign(route, { abortOnDisconnect: true });

const ROUTES = {
  'a promise that nobody awaits': (_, signal) => void work(signal),
  "an SDK's own abort error": failsWith(new Error('Request was aborted.')),
  'a pipeline that begins after the disconnect': async (res, signal) => {
    const body = source(signal);
    await once(res, 'close');
    await pipeline(body, res).catch(() => {});
  },
  'a second stream that is not piped yet': (res, signal) => void [source(signal).pipe(res), source(signal)],
  'an error listener that answers 500': (res, signal) =>
    void source(signal)
      .on('error', () => res.appendHeader('Vary', 'Origin').status(500).json({}))
      .pipe(res),
  'a download that gets the aborted signal': stoppable(async (res, signal) => {
    await aborted(signal);
    await sleep(10);
    const file = createReadStream(process.execPath, { signal });
    await pipeline(file, res).finally(() => file.closed || new Promise((end) => file.on('close', end)));
  }),
  'a promise that gets the aborted signal': stoppable(async (_, signal) => {
    await aborted(signal);
    await sleep(10);
    void work(signal);
  }),
  'a duplex stream with its own abort error, as in got': (_, signal) =>
    void aborted(signal).then(() => new PassThrough().destroy(AbortSignal.abort().reason)),
  'a chain of pipes whose handler awaits the abort': stoppable(async (res, signal) => {
    source(signal).pipe(new PassThrough()).pipe(res);
    await work(signal);
  }),
  'a bug in the cleanup': failsWith(new TypeError('no customer')),
  'a stream that fails for another reason': (_, signal) =>
    void aborted(signal).then(() => source().destroy(new TypeError('no customer'))),
  'an abort error in a later turn': (_, signal) =>
    void aborted(signal).then(() => setImmediate().then(() => signal.throwIfAborted())),
  'a lost lease': async (res, signal, lease) => {
    void once(res, 'close').then(() => work(signal));
    await holdfast.lock('seat').forceRelease();
    await Promise.all([once(res, 'close'), lease.renew()]);
  },
};

const route = ROUTES[name];
const holdfast = Holdfast.inMemory({ ttlMs: 600_000, waitMs: 600_000 });
const methods = () => [process.emit, Readable.prototype.destroy, Duplex.prototype.destroy];
const before = methods();
const isUntouched = () => methods().every((method, index) => method === before[index]);
const handler = locked(
  () => holdfast.lock('seat'),
  async (_, res, lease) => {
    neighbour?.onRequest?.(lease.signal);
    if (name !== 'a lost lease') res.write('hello');
    await route(res, lease.signal, lease);
  },
  { abortOnDisconnect: route.abortOnDisconnect },
);
const server = express().use(handler).listen(0, '127.0.0.1');
await once(server, 'listening');

// Twice, since the first abort must leave the protection intact.
for (const _ of [1, 2]) {
  const [response] = await once(get({ host: '127.0.0.1', port: server.address().port }), 'response');
  if (!neighbour && !isUntouched()) throw new Error('intercepted without a disconnect');
  response.on('error', () => {}).destroy();
  await holdfast.lock('seat').use(() => sleep(20).then(() => setImmediate()));
}
console.log(`survived, ${isUntouched() ? 'restored' : 'wrapped'}`);
server.close();
await holdfast.close();
await neighbour?.onEnd?.();
