/**
 * Keeps a lease while its body is in Fastify's `onSend` hooks, after the client has left. The source of a
 * chain such as `source.pipe(gzip)` can be aborted only once `gzip` has been destroyed (see
 * `../streams/pipes.ts`), and Fastify does that after the hooks. Destroying it earlier would break the hooks
 * that read it.
 */
import type { Readable } from 'node:stream';
import { pause } from '../../util/deadline.ts';
import { streamKindOf } from '../../util/stream-kind.ts';
import { isFed } from '../streams/pipes.ts';
import type { NodeResponse } from '../streams/response-end.ts';

/** How often the hooks are checked, and how long Fastify has to destroy the body after them. */
const STEP_MS = 250;
/** Bounds the wait, since the end of the hooks does not show if they turn the body into a web stream. */
const MAX_HOOKS_MS = 30_000;

/**
 * Resolves when `signal` aborts, or soon after the hooks have ended without that. A hook that wraps the body
 * with `pipe` or a generator keeps it from ever being destroyed.
 * @param payloads what has been passed to `send`. If a hook fails, the error handler adds its answer.
 */
export async function outlastHooks(
  response: NodeResponse,
  payloads: readonly unknown[],
  signal: AbortSignal,
): Promise<void> {
  const body = payloads[0] as Readable;
  if (streamKindOf(body) !== 'node') return;
  for (let ms = 0; ms < MAX_HOOKS_MS && !signal.aborted && isFed(body); ms += STEP_MS) {
    // After its hooks, Fastify pipes a stream into the response, and ends it with any other payload.
    const haveEnded =
      payloads.length > 1 || response.writableEnded || response.headersSent || isFed(response);
    // A hook has dropped the body unread, so nobody else would destroy it.
    if (haveEnded && body.readableFlowing === null) body.destroy();
    await pause(STEP_MS, signal);
    if (haveEnded) return;
  }
}
