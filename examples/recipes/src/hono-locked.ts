// hono-locked.ts
import type { Lease, Lock, ReadWrite, Semaphore } from 'holdfast';
import { useForStream } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

interface HonoContext {
  req: { raw: Request };
  env: unknown;
  finalized: boolean;
  body(data: null, status: 503, headers: Record<string, string>): Response;
}
type LockOf<C> = (c: C) => Lock | Semaphore | ReadWrite['read'];
type Handler<C> = (c: C, lease: Lease) => Response | Promise<Response>;

export const locked = <C extends HonoContext>(
  lockOf: LockOf<C>,
  handler: Handler<C>,
) =>
  route((c: C, signal) =>
    lockOf(c).use((lease) => handler(c, lease), { signal }),
  );

export const lockedStream = <C extends HonoContext>(
  lockOf: LockOf<C>,
  handler: Handler<C>,
) =>
  route(async (c: C, signal) => {
    const over = new AbortController();
    async function answer(lease: Lease) {
      const response = await handler(c, lease);
      const piped = response.body?.pipeThrough(new TransformStream(), {
        signal: over.signal,
      });
      return new Response(piped, response);
    }
    const held = await useForStream(lockOf(c), answer, { signal });
    const { body } = held;
    function end() {
      over.abort(); // middleware may go on reading a response that will never be sent
      body?.cancel().catch(() => {}); // or it may have dropped it
    }
    // In a timer, since Node's Readable.toWeb() can crash the process if it is cancelled as a read begins.
    if (signal.aborted) setTimeout(end);
    else signal.addEventListener('abort', () => setTimeout(end));
    return held;
  });

function route<C extends HonoContext>(
  serve: (c: C, signal: AbortSignal) => Promise<Response>,
) {
  return (c: C) => {
    const answered = new AbortController(); // perhaps by middleware
    if (c.finalized) answered.abort();
    Object(c.env).outgoing?.once('close', () => answered.abort());
    const signal = AbortSignal.any([c.req.raw.signal, answered.signal]);
    return serve(c, signal).catch((error) => {
      if (!signal.aborted && !isUnavailable(error)) throw error;
      return c.body(null, 503, { 'Retry-After': '1' });
    });
  };
}
