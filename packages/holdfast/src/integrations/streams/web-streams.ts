/** A `ReadableStream` or a `Response` that holds a lease until it has been read. */
import type { Readable } from 'node:stream';
import { HAS_STANDARD_BYTE_STREAMS } from '../../util/runtime.ts';
import { streamKindOf } from '../../util/stream-kind.ts';
import { nodeSource } from './node-streams.ts';
import { Reading, type Source, type Step, type StreamLease } from './reading.ts';

type Controller = ReadableStreamDefaultController<unknown>;

export function holdWebStream(stream: ReadableStream<unknown>, held: StreamLease): ReadableStream<unknown> {
  const isBytes = isByteStream(stream);
  return toWebStream(new Reading(webSource(stream), held), isBytes);
}

/** Returns `undefined` if there is no body to read. */
export function holdResponse(response: Response, held: StreamLease): Response | undefined {
  const { body, status, statusText, headers, url, redirected } = response;
  if (body === null || response.bodyUsed) return undefined;
  const isBytes = isByteStream(body);
  // The body of node-fetch is a Node stream.
  const source = streamKindOf(body) === 'node' ? nodeSource(body as unknown as Readable) : webSource(body);
  const reading = new Reading(source, held);
  try {
    const stream = toWebStream(reading, isBytes) as ReadableStream;
    const copy = new Response(stream, { status, statusText, headers });
    return Object.defineProperties(copy, { url: { value: url }, redirected: { value: redirected } });
  } catch (error) {
    // `fetch` accepts a status above 599, but the constructor does not.
    reading.fail(error);
    throw error;
  }
}

/**
 * A byte stream detaches the buffer of each chunk that it is given. That is safe only for the chunks of
 * another byte stream, which belong to their reader.
 */
function isByteStream(stream: ReadableStream<unknown>): boolean {
  if (!HAS_STANDARD_BYTE_STREAMS) return false;
  try {
    stream.getReader({ mode: 'byob' }).releaseLock();
    return true;
  } catch {
    return false;
  }
}

function webSource(stream: ReadableStream<unknown>): Source {
  const reader = stream.getReader();
  return {
    next: () => reader.read() as Promise<Step>,
    cancel: (reason) => reader.cancel(reason),
    closed: reader.closed,
  };
}

function toWebStream(reading: Reading, isBytes: boolean): ReadableStream<unknown> {
  let isCancelled = false;
  return new ReadableStream<unknown>(
    {
      // The two kinds of controller have the same methods.
      ...(isBytes && ({ type: 'bytes' } as object)),
      // The controller is reachable for as long as its stream is.
      start: (controller) => void reading.start(controller, failController),
      async pull(controller) {
        const { done, value } = await reading.read();
        if (isCancelled) return;
        if (!done) return controller.enqueue(value);
        controller.close();
        // Closing does not end a pending BYOB read.
        (controller as { byobRequest?: { respond(bytes: number): void } | null }).byobRequest?.respond(0);
      },
      cancel(reason) {
        isCancelled = true;
        return reading.stop(reason);
      },
    },
    { highWaterMark: 0 },
  );
}

function failController(controller: Controller, error: unknown): void {
  controller.error(error);
}
