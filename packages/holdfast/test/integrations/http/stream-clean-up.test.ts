/** When the consumer of `useForStream` stops, the lock outlasts the work behind the stream. */
import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Holdfast, type Lease } from '../../../src/index.ts';
import { useForStream } from '../../../src/integrations/http/index.ts';
import { Chat } from './support/chats.ts';

/** Longer than a test may take. */
const LONG = 600_000;

type Body = Response | ReadableStream | Readable;

async function start(make: (lease: Lease) => Body, cooldownMs = LONG) {
  const holdfast = Holdfast.inMemory();
  onTestFinished(() => holdfast.close());
  const lock = holdfast.lock('chat', { ttlMs: LONG, cooldownMs });
  const body = await useForStream(lock, make);
  const isFree = async () => (await lock.tryUse(() => {})).acquired;
  return { holdfast, body: body instanceof Response ? (body.body as ReadableStream) : body, isFree };
}

async function stop(body: ReadableStream | Readable): Promise<unknown> {
  return await (body instanceof Readable ? once(body.destroy(), 'close') : body.cancel());
}

describe.each<[string, (chat: Chat, signal: AbortSignal) => Body]>([
  ['a loop in start', (chat, signal) => chat.started(signal)],
  ['a Response with such a loop', (chat, signal) => new Response(chat.started(signal))],
  ['a generator behind a TransformStream', (chat, signal) => chat.transformed(signal)],
  [
    'the writer of a TransformStream',
    (chat, signal) => {
      const { readable, writable } = new TransformStream();
      const writer = writable.getWriter();
      void chat.write(signal, (chunk) => writer.write(chunk));
      return readable;
    },
  ],
  ['a PassThrough', (chat, signal) => chat.passThrough(signal)],
  ['a Readable that is pushed into', (chat, signal) => chat.pushed(signal)],
])('%s, which does not show its end,', (_, make) => {
  it('keeps the lock during its clean-up', async () => {
    const chat = new Chat();
    const { body, isFree } = await start(({ signal }) => make(chat, signal));
    stop(body).catch(() => {});
    await chat.stopping.promise;
    await sleep(30);
    expect(await isFree()).toBe(false);
  });

  it('frees the lock after the cooldown, even if the clean-up hangs', async () => {
    const { body, isFree } = await start(({ signal }) => make(new Chat(), signal), 20);
    await stop(body);
    expect(await isFree()).toBe(true);
  });
});

describe.each<[string, () => Body]>([
  ['a TransformStream', () => new TransformStream().readable],
  ['a PassThrough', () => new PassThrough()],
])('%s keeps the lock for work that', (_, body) => {
  type Work = (lease: Lease) => Promise<unknown>;
  const feeding = (work: Work) => (lease: Lease) => {
    work(lease).catch(() => {});
    return body();
  };
  const wrapped =
    (work: Work) =>
    (...args: [Lease]) =>
      feeding(work)(...args);

  it.each<[string, (lease: Lease) => Body]>([
    ['has yet to check its signal', feeding(({ signal }) => sleep(100).then(() => signal.aborted))],
    ['has yet to read its signal', feeding((lease) => sleep(100).then(() => lease.signal.aborted))],
    ['combines its signal', feeding(({ signal }) => once(AbortSignal.any([signal]), 'abort'))],
    ['listens to its signal behind a wrapper', wrapped(({ signal }) => once(signal, 'abort'))],
  ])('%s', async (_, make) => {
    const { body, isFree } = await start(make);
    stop(body).catch(() => {});
    await sleep(30);
    expect(await isFree()).toBe(false);
  });
});

describe('there is no cooldown', () => {
  it.each<[string, () => Body]>([
    ['a body of bytes', () => new Response('all')],
    ['a web stream that has closed', () => new ReadableStream({ start: (to) => to.close() })],
    ['a web stream that waits for its clean-up', () => new ReadableStream({ cancel: () => sleep(200) })],
    ["a generator's Node stream", () => Readable.from(['all'])],
    ['a PassThrough whose writer has ended', () => new PassThrough().end('all')],
  ])('after cancelling %s', async (_, make) => {
    const { body, isFree } = await start((_lease) => make());
    await stop(body);
    expect(await isFree()).toBe(true);
  });

  it.each<[string, () => Body]>([
    ['a web stream', () => new ReadableStream({ pull: (to) => to.enqueue('more') })],
    ['a PassThrough', () => new PassThrough()],
  ])('after cancelling %s whose function does not take the lease', async (_, make) => {
    const { body, isFree } = await start(make);
    await stop(body);
    expect(await isFree()).toBe(true);
  });

  it.each<[string, (error: Error) => Body]>([
    ['a web stream', (error) => new ReadableStream({ pull: (to) => to.error(error) }, { highWaterMark: 0 })],
    [
      'a Node stream',
      (error) =>
        new Readable({
          read() {
            this.destroy(error);
          },
        }),
    ],
  ])('after the failure of %s', async (_, make) => {
    const error = new Error('upstream');
    const { body, isFree } = await start((_lease) => make(error));
    await expect(Array.fromAsync(body)).rejects.toBe(error);
    expect(await isFree()).toBe(true);
  });
});

it("passes the error of a web stream's clean-up to the consumer", async () => {
  const error = new Error('not saved');
  const { body, isFree } = await start(
    (_lease) => new ReadableStream({ cancel: () => Promise.reject(error) }),
  );
  await expect(stop(body)).rejects.toBe(error);
  expect(await isFree()).toBe(true);
});
