/** A Node `Readable` that holds a lease until it has been read. */
import type { ServerResponse } from 'node:http';
import { finished, Readable, type Writable } from 'node:stream';
import { Reading, type Source, type StreamLease } from './reading.ts';
import { onResponseEnd } from './response-end.ts';

export function holdReadable(source: Readable, held: StreamLease): Readable {
  const reading = new Reading(nodeSource(source), held);
  return reading.start(new HeldReadable(reading, source), failReadable);
}

export function nodeSource(stream: Readable): Source {
  const iterator = Readable.prototype[Symbol.asyncIterator].call(stream);
  const closed = new Promise<void>((resolve, reject) => {
    finished(stream, { writable: false }, (error) => (error ? reject(error) : resolve()));
  });
  const { emitClose } = (stream as unknown as { _readableState: { emitClose?: boolean } })._readableState;
  return {
    next: () => iterator.next(),
    cancel() {
      // Without the reason: an HTTP response would emit it on its request, where nobody may be listening.
      stream.destroy();
      return emitClose && closed.catch(() => {});
    },
    closed,
  };
}

/**
 * `pipe` leaves its source open when the destination closes, as it does when a client disconnects. Call this
 * before `pipe`.
 */
export function destroyWithDestination(stream: Readable, destination: NodeJS.WritableStream): void {
  // Not `finished`, whose cleanup throws for the response of a Lambda adapter.
  const forget = onResponseEnd(destination as ServerResponse, () => {
    stream.unpipe(destination);
    if (stream.listenerCount('data') + stream.listenerCount('readable') === 0) stream.destroy();
  });
  // The destination may outlive many streams.
  stream.once('end', forget);
}

class HeldReadable extends Readable {
  private readonly destinations = new Set<Partial<Writable>>();

  constructor(
    private readonly reading: Reading,
    { readableObjectMode: objectMode, readableEncoding }: Readable,
  ) {
    super({ objectMode, highWaterMark: 0, ...(readableEncoding && { encoding: readableEncoding }) });
    // A lost lease must not crash a process that has not begun to read; later readers still get the error.
    // And `pipe` does not pass it on, so without a handler, a client would wait for the rest forever.
    this.on('error', (error) => {
      if (this.listenerCount('error') === 1) for (const one of this.destinations) one.destroy?.(error);
    });
  }

  override pipe<D extends NodeJS.WritableStream>(destination: D, options?: { end?: boolean | undefined }): D {
    destroyWithDestination(this, destination);
    this.destinations.add(destination as object);
    // The stream may have failed before its consumer got it.
    if (this.closed && this.errored) process.nextTick(() => this.emit('error', this.errored));
    return super.pipe(destination, options);
  }

  override unpipe(destination?: NodeJS.WritableStream): this {
    if (destination === undefined) this.destinations.clear();
    else this.destinations.delete(destination as object);
    return super.unpipe(destination);
  }

  override _read(): void {
    this.reading.read().then(
      ({ done, value }) =>
        this.destroyed || this.push(done ? null : value, this.readableEncoding ?? undefined),
      (error: Error) => this.destroy(error),
    );
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.reading.stop(error).then(() => done(error), done);
  }
}

function failReadable(stream: Readable, error: unknown): void {
  stream.destroy(error as Error);
}
