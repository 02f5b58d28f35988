/**
 * Follows an answer that a handler may have left to a callback, once its client has left. In Express and
 * `useForRequest`, nothing but the call of `response.end()` shows that such a callback has finished. Fastify
 * and Koa get a `Body` instead.
 */
import type { Readable } from 'node:stream';
import { type Progress, progressOfPipes } from '../streams/progress.ts';
import type { NodeResponse } from '../streams/response-end.ts';

export class CallbackAnswer {
  private isExpected = false;
  private hasEndedLate = false;

  /** Create it when the client leaves, since the handler may end the response before it returns. */
  constructor(private readonly response: NodeResponse) {
    if (!('stream' in response)) return;
    // A closed HTTP/2 response ignores `end`, so its `writableEnded` stays false.
    const { end } = response;
    Reflect.set(response, 'end', (...args: unknown[]): unknown => {
      this.hasEndedLate = true;
      return Reflect.apply(end, response, args);
    });
  }

  /** Call this if the handler has returned, rather than failed or stopped at the abort of its signal. */
  expect(): void {
    this.isExpected = !isStreaming(this.response);
  }

  /** @param pipes all streams that are known to have fed the response */
  progress(pipes: readonly Readable[]): Progress {
    // A pipe never ends a response that has closed.
    if (pipes.length > 0) return progressOfPipes(pipes);
    return this.isExpected && !this.response.writableEnded && !this.hasEndedLate ? 'unknown' : 'stopped';
  }
}

/**
 * Whether the response has begun, or belongs to a WebSocket or an event stream. Those stop when their client
 * leaves, usually without calling `end`, so waiting for that call would refuse the reload of a page.
 */
function isStreaming(response: NodeResponse): boolean {
  if (response.headersSent || Object(response.req).upgrade) return true;
  return /^text\/event-stream/i.test(String(response.getHeader('content-type')));
}
