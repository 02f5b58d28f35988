/**
 * Tells a complete response from one whose body is still being written or downloaded. The Fetch API shows
 * every body as a stream, so only reading it tells. That is slow, and keeps Bun and Hono's server for Node.js
 * from sending a text directly. So the responses that Hono itself makes from a value are recognised without it.
 */
import type { Context } from 'hono';
import { realImmediate } from '../../util/real-timers.ts';
import { HAS_IMPLICIT_CONTENT_TYPES } from '../../util/runtime.ts';
import { streamKindOf } from '../../util/stream-kind.ts';

export interface Examined {
  /** Takes the place of the handler's response, whose body may have been read. */
  readonly response: Response;
  readonly isComplete: boolean;
}

export type Examine = (response: Response) => Examined | Promise<Examined>;
type Method = (this: Context, body: unknown, ...rest: unknown[]) => Response | Promise<Response>;
type Read = ReturnType<ReadableStreamDefaultReader<unknown>['read']>;

/** The methods of a context that make a response from their first argument. */
const METHODS = ['body', 'html', 'json', 'newResponse', 'text'] as const;

/** Wraps the methods of `c` that make a response. Returns the function that examines the handler's response. */
export function watchBodies(c: Context): Examine {
  // The latest response that was made from a value.
  let complete: Response | undefined;
  function note(response: Response): Response {
    complete = response;
    return response;
  }
  const methods = c as unknown as Record<(typeof METHODS)[number], Method>;
  for (const name of METHODS) {
    const method = methods[name];
    const value: Method = (body, ...rest) => {
      const made = method.call(c, body, ...rest);
      if (streamKindOf(body) !== undefined) return made;
      return made instanceof Promise ? made.then(note) : note(made);
    };
    // In Hono 5, the methods are getters of the prototype, which cannot be assigned to.
    if (Object.hasOwn(c, name)) methods[name] = value;
    else Object.defineProperty(c, name, { value, writable: true, configurable: true });
  }
  return (response) =>
    response === complete || streamKindOf(response) !== 'response'
      ? { response, isComplete: true }
      : examine(response);
}

/** A body is complete if it ends after at most one chunk, within this turn of the event loop. */
async function examine(response: Response): Promise<Examined> {
  // A server would add a length to a complete body, which this header forbids.
  if (response.headers.has('transfer-encoding')) return { response, isComplete: response.body === null };
  const spare = HAS_IMPLICIT_CONTENT_TYPES && !response.bodyUsed ? response.clone() : undefined;
  if (response.body === null || response.body.locked) return { response, isComplete: true };
  const reader: ReadableStreamDefaultReader<unknown> = response.body.getReader();
  const reads = [reader.read(), reader.read()];
  const [first, second] = await new Promise<Awaited<Read>[]>((resolve) => {
    realImmediate(() => resolve([]));
    // A failure is reported to whoever reads the stream.
    Promise.all(reads).then(resolve, () => resolve([]));
  });
  if (second?.done) {
    const body = first?.value as Uint8Array<ArrayBuffer> | undefined;
    const { status, statusText, headers } = response;
    return { response: spare ?? new Response(body, { status, statusText, headers }), isComplete: true };
  }
  spare?.body?.cancel().catch(() => {});
  return { response: new Response(resumed(reader, reads), response), isComplete: false };
}

/** The whole stream of `reader`, on which `reads` have already been made. */
function resumed(reader: ReadableStreamDefaultReader<unknown>, reads: Read[]): ReadableStream {
  return new ReadableStream(
    {
      start: (controller) => void reader.closed.catch((error: unknown) => controller.error(error)),
      async pull(controller) {
        const { done, value } = await (reads.shift() ?? reader.read());
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel: (reason) => reader.cancel(reason),
    },
    { highWaterMark: 0 },
  );
}
