/** Bodies whose work goes on until the client leaves, and then cleans up for as long as the test says. */
import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';

export class Chat {
  /** Resolves when the clean-up has begun. */
  readonly stopping = Promise.withResolvers<void>();
  /** Lets the clean-up end. */
  readonly saved = Promise.withResolvers<void>();

  /** Yields one chunk, and goes on once `signal` aborts. */
  async *words(signal: AbortSignal): AsyncGenerator<Buffer> {
    try {
      const aborted = signal.aborted || once(signal, 'abort');
      yield Buffer.from('word');
      await aborted;
      signal.throwIfAborted();
    } finally {
      this.stopping.resolve();
      await this.saved.promise;
    }
  }

  /** Work that only writes to its stream, which therefore cannot wait for it. */
  async write(signal: AbortSignal, send: (chunk: Buffer) => unknown): Promise<void> {
    try {
      for await (const chunk of this.words(signal)) await send(chunk);
    } catch {
      // The client has left.
    }
  }

  node(signal: AbortSignal): Readable {
    return Readable.from(this.words(signal));
  }

  web(signal: AbortSignal): ReadableStream {
    return ReadableStream.from(this.words(signal)) as ReadableStream;
  }

  passThrough(signal: AbortSignal): Readable {
    const stream = new PassThrough();
    void this.write(signal, (chunk) => stream.write(chunk));
    return stream;
  }

  pushed(signal: AbortSignal): Readable {
    const stream = new Readable({ read() {} });
    void this.write(signal, (chunk) => stream.push(chunk));
    return stream;
  }

  started(signal: AbortSignal): ReadableStream {
    return new ReadableStream({ start: (to) => void this.write(signal, (chunk) => to.enqueue(chunk)) });
  }

  transformed(signal: AbortSignal): ReadableStream {
    return this.web(signal).pipeThrough(new TransformStream());
  }
}

/** Yields one chunk, and then waits for good, without a signal. */
export async function* blocked(): AsyncGenerator<Buffer> {
  yield Buffer.from('word');
  await new Promise(() => {});
}
