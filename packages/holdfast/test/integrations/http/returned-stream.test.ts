/** The warning of `use` for a result that is read after the release. */
import { EventEmitter, on } from 'node:events';
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { PassThrough, Readable, Writable } from 'node:stream';
import { expect, it } from 'vitest';
import { Holdfast } from '../../../src/index.ts';
import { useForStream } from '../../../src/integrations/http/index.ts';

const eventStream = (type = 'text/event-stream') =>
  new Response('data: x\n\n', { headers: { 'content-type': type } });
const fail = () => {
  throw new Error('do not touch');
};

async function after<T>(value: T, consume: (value: T) => unknown): Promise<T> {
  await consume(value);
  return value;
}

async function warningsFor(make: () => unknown): Promise<unknown[]> {
  await using holdfast = Holdfast.inMemory();
  const warnings: unknown[] = [];
  holdfast.on('warning', (warning) => warnings.push(warning));
  const result = await make();
  for (const lock of [holdfast.lock('a'), holdfast.lock('b')])
    expect((await lock.use(() => result)) === result).toBe(true);
  return warnings;
}

it.for<[string, () => unknown]>([
  ['a generator', function* () {}],
  ['an async generator', async function* () {}],
  ['another async iterable', () => on(new EventEmitter(), 'message')],
  ['a ReadableStream', () => new ReadableStream()],
  ['a Node stream', () => Readable.from(['a']).pipe(new PassThrough())],
  ['the response to an HTTP request', () => new IncomingMessage(new Socket())],
  ['an unread event stream', () => eventStream('Text/Event-Stream; charset=utf-8')],
])('use warns once if its function returns %s', async ([, make]) => {
  const message = expect.stringMatching(/^lock "a": .*useForStream/);
  expect(await warningsFor(make)).toEqual([{ code: 'HOLDFAST_STREAM_RETURNED', message }]);
});

it.for<[string, () => unknown]>([
  ['null', () => null],
  ['a Map or its iterator', () => new Map().keys()],
  ['an ordinary Response', () => Response.json({})],
  ['an event stream that has been read', () => after(eventStream(), (one) => one.text())],
  ['a Node stream that has been read', () => after(Readable.from(['a']), (one) => one.toArray())],
  ['a destroyed Node stream', () => new PassThrough().destroy()],
  ['a cancelled ReadableStream', () => after(new ReadableStream(), (one) => one.cancel())],
  [
    'a ReadableStream that has been read',
    () => after(new Blob(['a']).stream(), (one) => one.pipeTo(new WritableStream())),
  ],
  ['a closed cursor', () => ({ closed: true, [Symbol.asyncIterator]: fail })],
  [
    'rows that can also be iterated asynchronously',
    () => Object.assign([1], { [Symbol.asyncIterator]: fail }),
  ],
  ['a ServerResponse', () => new ServerResponse(new IncomingMessage(new Socket()))],
  ["a server's request", () => Object.assign(new IncomingMessage(new Socket()), { method: 'GET' })],
  ['a socket', () => new Socket()],
  ['a Writable', () => new Writable()],
  [
    'a proxy with every method',
    () => new Proxy({}, { get: (_, key) => (key === 'then' ? undefined : fail) }),
  ],
  ['a proxy that throws', () => new Proxy({}, { has: fail, getPrototypeOf: fail })],
  ['a getter that throws', () => Object.defineProperty({}, Symbol.toStringTag, { get: fail })],
])('use does not warn or fail if its function returns %s', async ([, make]) => {
  expect(await warningsFor(make)).toEqual([]);
});

it('tryUse and all() warn too, and leave the stream unread', async () => {
  await using holdfast = Holdfast.inMemory();
  const codes: string[] = [];
  holdfast.on('warning', ({ code }) => codes.push(code));
  const { value } = await holdfast.all(['a', 'b']).tryUse(() => eventStream());
  expect(codes).toEqual(['HOLDFAST_STREAM_RETURNED']);
  expect(await value?.text()).toBe('data: x\n\n');
});

it.for<[string, () => unknown, number]>([
  ['an instance of a class', () => new EventEmitter(), 1],
  ['a stream inside an object', () => ({ data: { body: new PassThrough() } }), 1],
  ['an array of streams', () => new ReadableStream().tee(), 1],
  ['an object with a getter', () => Object.defineProperty({}, 'stream', { get: fail }), 1],
  ['an object with a method', () => ({ pipe: fail }), 1],
  ['plain data', () => ({ rows: [{ at: new Date(), tags: ['a'] }], bytes: Buffer.alloc(1), next: null }), 0],
  ['a Response without a body', () => new Response(), 0],
])('useForStream warns once, and only if a stream may escape: %s', async ([, make, count]) => {
  await using holdfast = Holdfast.inMemory();
  const codes: string[] = [];
  holdfast.on('warning', ({ code }) => codes.push(code));
  for (const name of ['a', 'b']) await useForStream(holdfast.lock(name), make);
  expect(codes).toEqual(Array(count).fill('HOLDFAST_STREAM_RETURNED'));
});
