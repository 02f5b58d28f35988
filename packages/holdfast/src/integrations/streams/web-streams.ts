/** A `ReadableStream` or a `Response` that holds a lease until it has been read. */
import type { Readable } from 'node:stream';
import { streamKindOf } from '../../util/stream-kind.ts';
import { nodeSource } from './node-streams.ts';
import { Reading, type Source, type Step, type StreamLease } from './reading.ts';

type Controller = ReadableStreamDefaultController<unknown>;

export function holdWebStream(stream: ReadableStream<unknown>, held: StreamLease): ReadableStream<unknown> {
  return toWebStream(new Reading(webSource(stream), held));
}

/** Returns `undefined` if there is no body to read. */
export function holdResponse(response: Response, held: StreamLease): Response | undefined {
  const { body, status, statusText, headers, url, redirected } = response;
  if (body === null || response.bodyUsed) return undefined;
  // The body of node-fetch is a Node stream.
  const source = streamKindOf(body) === 'node' ? nodeSource(body as unknown as Readable) : webSource(body);
  const reading = new Reading(source, held);
  try {
    const copy = new Response(toWebStream(reading) as ReadableStream, { status, statusText, headers });
    return Object.defineProperties(copy, { url: { value: url }, redirected: { value: redirected } });
  } catch (error) {
    // `fetch` accepts a status above 599, but the constructor does not.
    reading.fail(error);
    throw error;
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

function toWebStream(reading: Reading): ReadableStream<unknown> {
  let isCancelled = false;
  return new ReadableStream<unknown>(
    {
      // The controller is reachable for as long as its stream is.
      start: (controller) => void reading.start(controller, failController),
      async pull(controller) {
        const { done, value } = await reading.read();
        if (isCancelled) return;
        if (done) controller.close();
        else controller.enqueue(value);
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
