/**
 * Lazy results that cannot wait for a new lease: streams and synchronous generators. They keep the method's
 * lease until they end.
 */
import { finished, Readable } from 'node:stream';
import { isGeneratorObject } from 'node:util/types';
import { StreamableFile } from '@nestjs/common';
import { onAbort } from '../../util/abort.ts';
import type { OpenLease } from '../streams/open-lease.ts';

const MAX_UNREAD_MS = 60_000;

/** Returns `undefined` for any other kind of result. */
export function holdStream(result: object, held: OpenLease): object | undefined {
  if (result instanceof StreamableFile) {
    destroyOnDisconnect(holdReadable(result.getStream(), held));
    return result;
  }
  if (isReadable(result)) return holdReadable(result, held);
  if (result instanceof ReadableStream) return holdWebStream(result, held);
  return isGeneratorObject(result) && Symbol.iterator in result ? holdGenerator(result, held) : undefined;
}

/** Streams of the `readable-stream` package are not instances of Node's class. */
function isReadable(result: object): result is Readable {
  return result instanceof Readable || '_readableState' in result;
}

/**
 * Cancels the result if its lease is lost. The lease is not renewed for a result that nobody starts to read,
 * so a dropped result does not block the lock forever. Returns the function to call when the result has
 * ended.
 */
function supervise(
  held: OpenLease,
  hasStarted: () => boolean,
  cancel: (reason: Error) => void,
): () => Promise<unknown> {
  const { lease } = held;
  const timer = setTimeout(
    () => hasStarted() || lease.stopRenewing(),
    Math.min(lease.remainingMs(), MAX_UNREAD_MS),
  ).unref();
  const stopListening = onAbort(lease.signal, () => {
    cancel(lease.signal.reason);
    void held.close();
  });
  return () => {
    clearTimeout(timer);
    stopListening();
    return held.close();
  };
}

function holdReadable(stream: Readable, held: OpenLease): Readable {
  const hasStarted = () => stream.readableFlowing !== null || stream.readableDidRead;
  const end = supervise(held, hasStarted, (reason) => stream.destroy(reason));
  finished(stream, { writable: false }, () => void end());
  return stream;
}

/** Nest pipes the file to the response, and `pipe` leaves its source open when the client disconnects. */
function destroyOnDisconnect(stream: Readable): void {
  const pipe = stream.pipe.bind(stream);
  stream.pipe = (response, options) => {
    finished(response, { readable: false }, () => stream.destroy());
    return pipe(response, options);
  };
}

function holdWebStream(source: ReadableStream<unknown>, held: OpenLease): ReadableStream<unknown> {
  const reader = source.getReader();
  let started = false;
  const end = supervise(
    held,
    () => started,
    (reason) => void reader.cancel(reason).catch(() => {}),
  );
  reader.closed.catch(() => void end());
  return new ReadableStream(
    {
      async pull(controller) {
        started = true;
        const { done, value } = await held.run(() => reader.read());
        if (!done) return controller.enqueue(value);
        await end();
        controller.close();
      },
      cancel: (reason) => reader.cancel(reason).finally(() => void end()),
    },
    { highWaterMark: 0 },
  );
}

function holdGenerator(source: Generator, held: OpenLease): Generator {
  let started = false;
  const end = supervise(
    held,
    () => started,
    () => {},
  );
  return (function* () {
    started = true;
    try {
      for (let input: unknown; ; ) {
        held.lease.signal.throwIfAborted();
        const { done, value } = held.run(() => source.next(input));
        if (done) return value;
        input = yield value;
      }
    } finally {
      // The release is asynchronous, so the generator's cleanup still runs under the lease.
      void end();
      held.run(() => source.return(undefined));
    }
  })();
}
