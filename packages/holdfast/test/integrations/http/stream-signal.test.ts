/** Vitest fails the run on an uncaught exception or an unhandled rejection, which these tests rely on. */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Holdfast, LeaseLostError } from '../../../src/index.ts';
import { useForStream } from '../../../src/integrations/http/index.ts';

/** Longer than a test may take, so a lease that is not released fails it. */
const LONG = 600_000;
let holdfast: Holdfast;
let losses: unknown[];

beforeEach(() => {
  holdfast = Holdfast.inMemory({ ttlMs: LONG, cooldownMs: 0 });
  losses = [];
  holdfast.on('lost', (event) => losses.push(event));
});
afterEach(async () => {
  await holdfast.close();
});

const lock = () => holdfast.lock('a');
const isFree = async () => (await lock().tryUse(() => {})).acquired;

async function* passOn(chunks: AsyncIterable<unknown>) {
  yield* chunks;
}

describe('a request that was started with the signal of useForStream', () => {
  let url: string;
  let closed: Promise<unknown>;

  beforeEach(async () => {
    const provider = createServer((_, response: ServerResponse) => {
      closed = once(response, 'close');
      response.write('word');
    });
    await once(provider.listen(0, '127.0.0.1'), 'listening');
    url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}/`;
    return () => provider.close().closeAllConnections();
  });

  async function body(signal: AbortSignal): Promise<ReadableStream> {
    const response = await fetch(url, { signal });
    // `fetch` cancels an unread body when its response is garbage collected.
    return Object.assign(response.body as ReadableStream, { response });
  }
  // The request has no listener for `error`.
  const incoming = (signal: AbortSignal) => new Promise<IncomingMessage>((got) => get(url, { signal }, got));
  const sources: Record<string, (signal: AbortSignal) => Promise<AsyncIterable<unknown>>> = {
    fetch: body,
    'fetch and a generator': async (signal) => passOn(await body(signal)),
    'fetch and pipeThrough': async (signal) => (await body(signal)).pipeThrough(new TextDecoderStream()),
    'fetch and ReadableStream.from': async (signal) => ReadableStream.from(passOn(await body(signal))),
    'fetch and Readable.from': async (signal) => Readable.from(passOn(await body(signal))),
    'fetch and pipe': async (signal) => Readable.fromWeb(await body(signal)).pipe(new PassThrough()),
    'fetch and a writer that ignores the cancellation': async (signal) => {
      const { readable, writable } = new TransformStream();
      (await body(signal)).pipeTo(writable, { preventCancel: true }).catch(() => {});
      return readable;
    },
    'http.get': incoming,
    'http.get and pipe': async (signal) => (await incoming(signal)).pipe(new PassThrough()),
    'http.get and a generator': async (signal) => passOn(await incoming(signal)),
  };

  function readerOf(stream: AsyncIterable<unknown>) {
    if (stream instanceof ReadableStream) {
      const reader = stream.getReader();
      return { read: () => reader.read(), stop: () => reader.cancel() };
    }
    const iterator = stream[Symbol.asyncIterator]();
    const stop = () =>
      stream instanceof Readable
        ? new Promise((resolve) => stream.destroy().once('close', resolve))
        : iterator.return?.();
    return { read: () => iterator.next(), stop };
  }

  describe.each(Object.entries(sources))('with %s', (_, source) => {
    it.each(['before the first read', 'between reads', 'during a read'])(
      'ends if the consumer stops %s',
      async (when) => {
        const { read, stop } = readerOf(await useForStream(lock(), ({ signal }) => source(signal)));
        if (when !== 'before the first read') await read();
        const pending = when === 'during a read' ? read().catch((error) => error) : undefined;
        await nextTurn();
        await Promise.all([stop(), closed]);
        expect(await pending).not.toBeInstanceOf(LeaseLostError);
        expect([await isFree(), losses]).toEqual([true, []]);
      },
    );

    it('ends if the lease is lost', async () => {
      const { read } = readerOf(await useForStream(lock(), ({ signal }) => source(signal)));
      await read();
      await Promise.all([holdfast.close(), closed]);
      await expect(read()).rejects.toThrow(LeaseLostError);
    });
  });

  it('ends if a Readable that was made from the waiting generator is destroyed with an error', async () => {
    const values = await useForStream(lock(), async ({ signal }) => passOn(await body(signal)));
    const stream = Readable.from(values);
    await once(stream, 'data');
    await nextTurn();
    const error = new Error('the client has left');
    const [errors] = await Promise.all([once(stream.destroy(error), 'error'), closed]);
    expect([errors, await isFree()]).toEqual([[error], true]);
  });

  it('ends if the function throws', async () => {
    const call = useForStream(lock(), async ({ signal }) => {
      await incoming(signal);
      throw new Error('bad status');
    });
    await expect(call).rejects.toThrow('bad status');
    await closed;
  });
});

describe.each([
  ['a lock', lock],
  ['all()', () => holdfast.all(['a', 'b'])],
])('the signal of useForStream with %s', (_, usable) => {
  async function start<T>(source: () => T) {
    const heldAtAbort: boolean[] = [];
    let signal!: AbortSignal;
    const stream = await useForStream(usable() as ReturnType<typeof lock>, (lease) => {
      ({ signal } = lease);
      signal.addEventListener('abort', () => heldAtAbort.push(lease.isHeld));
      return source();
    });
    return { stream, signal, heldAtAbort };
  }

  it('aborts before the release if the stream is cancelled, and reports no loss', async () => {
    const { stream, signal, heldAtAbort } = await start(() => new ReadableStream());
    await stream.cancel();
    expect([heldAtAbort, signal.reason?.name, losses]).toEqual([[true], 'AbortError', []]);
  });

  it('aborts before the release if the source fails', async () => {
    const source = new PassThrough();
    const { stream, heldAtAbort } = await start(() => source);
    source.destroy(new Error('upstream'));
    await expect(stream.toArray()).rejects.toThrow('upstream');
    expect(heldAtAbort).toEqual([true]);
  });

  it('aborts if a synchronous generator is left early', async () => {
    const { stream, heldAtAbort } = await start(function* () {
      yield 1;
    });
    stream.return();
    expect(heldAtAbort).toEqual([true]);
  });

  it('does not abort if the stream is read to its end', async () => {
    const node = await start(() => Readable.from(['a']));
    await Promise.all([node.stream.toArray(), once(node.stream, 'close')]);
    const values = await start(() => passOn(Readable.from([])));
    await values.stream.next();
    await values.stream.return();
    const plain = await start(() => 1);
    expect([node, values, plain].map(({ signal }) => signal.aborted)).toEqual([false, false, false]);
  });

  it('aborts with the LeaseLostError if the lease is lost', async () => {
    const { signal } = await start(() => new ReadableStream());
    await holdfast.close();
    expect(signal.reason).toBeInstanceOf(LeaseLostError);
  });
});

describe('the signal of useForStream', () => {
  it('leaves the signal of an enclosing reentrant lease alone', async () => {
    const reentrant = holdfast.lock('a', { reentrant: true });
    await reentrant.use(async (outer) => {
      await (await useForStream(reentrant, () => new ReadableStream())).cancel();
      expect([outer.signal.aborted, outer.isHeld]).toEqual([false, true]);
    });
  });

  it('notices an expiry in code that blocks the event loop', async () => {
    const call = useForStream(holdfast.lock('a', { ttlMs: 1_000 }), ({ signal }) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_001);
      signal.throwIfAborted();
      throw new Error('not noticed');
    });
    await expect(call).rejects.toThrow(LeaseLostError);
  });
});
