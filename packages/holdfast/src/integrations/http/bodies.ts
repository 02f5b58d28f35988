/**
 * Follows the body that a handler gives to Fastify or Koa. Unlike a stream that the handler pipes, such a body
 * belongs to this one response.
 */
import { Readable } from 'node:stream';
import { streamKindOf } from '../../util/stream-kind.ts';
import { expectBody } from '../streams/pipes.ts';
import { type Progress, progressOfPipes, showsItsEnd } from '../streams/progress.ts';
import { isDisconnected, type NodeResponse } from '../streams/response-end.ts';
import { isByteStream } from '../streams/web-streams.ts';

export class Body {
  private node: Readable | undefined;
  private web: ReadableStream | undefined;
  /** What is known after a disconnect, unless the body is a Node stream. */
  private assumed: Progress = 'stopped';

  constructor(private readonly response: NodeResponse) {}

  /** Call this before the framework gets `value`. */
  set(value: unknown): void {
    const body = streamKindOf(value) === 'response' ? (value as Response).body : value;
    // If the body is a stream, its error after a disconnect must not crash the process.
    expectBody(this.response, body);
    const kind = streamKindOf(body);
    if (kind === 'node') this.node = body as Readable;
    if (kind === 'web') this.web = body as ReadableStream;
    // Only the framework sees a web stream's cancellation. It also accepts anything that has `pipe`.
    const isOpaque =
      kind === 'web' ? !isByteStream(body as ReadableStream) : typeof Object(body).pipe === 'function';
    this.assumed = isOpaque ? 'unknown' : 'stopped';
  }

  /** Call this if the handler leaves the answer to work that it does not await. */
  setPending(): void {
    this.assumed = 'unknown';
  }

  /**
   * For a response that has just ended: whether its client has left before a stream was sent. Koa calls `end`
   * if it finds the connection closing, so such a response looks complete.
   */
  get isCutShort(): boolean {
    const { node, web, response } = this;
    const hasStream = node?.readableEnded === false || web !== undefined;
    return hasStream && isDisconnected(response) && !response.writableFinished;
  }

  /**
   * For a complete response: stops a stream that was not sent, and returns whether there was one. That happens
   * for a HEAD or a 204, where Fastify lets it run on, and if a timeout or middleware has answered instead.
   */
  dropUnsent(): boolean {
    const { node, web, response } = this;
    if (node?.readableEnded === false) {
      node.destroy();
      return true;
    }
    if (web === undefined || web.locked) return false;
    // The frameworks cancel the body of a HEAD themselves.
    if (Readable.isDisturbed(web as never)) return response.req.method === 'HEAD';
    this.assumed = 'stopping';
    const stopped = () => {
      this.assumed = 'stopped';
    };
    web.cancel().then(stopped, stopped);
    return true;
  }

  /** @param pipes all streams that are known to have fed the response */
  progress(pipes: readonly Readable[]): Progress {
    const { node, web, assumed } = this;
    // Koa pipes a web stream through a Node stream, which closes only at the next chunk.
    if (web !== undefined && assumed !== 'stopped') return assumed;
    const piped = progressOfPipes(pipes);
    if (piped !== 'stopped' || node?.readableEnded) return piped;
    if (node === undefined) return pipes.some(showsItsEnd) ? 'stopped' : assumed;
    return node.destroyed && pipes.some(showsItsEnd) ? 'stopped' : 'unknown';
  }
}
