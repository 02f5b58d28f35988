/** `holdfast/fastify`: a lock or a permit for each request of a route. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Lease } from '../../lease/lease.ts';
import { checkRoute, RETRY_AFTER, rethrowUnlessUnavailable } from '../http/route.ts';
import type { Usable } from '../http/usable.ts';
import { useForRequest } from '../http/use-for-request.ts';

/**
 * Wraps a Fastify handler in `useForRequest`: it runs under the lock that `lockOf` returns, which is held
 * until the handler has settled and the response has ended. As in any async handler, return the payload, the
 * stream or `reply`.
 *
 * If the lock cannot be acquired (see `isUnavailable`), the answer is 503 with `Retry-After: 1`, and any cause
 * but a busy lock goes to `request.log`, or to `console.error` if the app has no logger. Once the handler has
 * begun, every error goes to your error handler.
 * @example
 * import fastify from 'fastify';
 * import { locked } from 'holdfast/fastify';
 *
 * fastify().post<{ Params: { id: string } }>('/carts/:id', locked(
 *   ({ params }) => holdfast.lock(`cart:${params.id}`, { maxHoldMs: 30_000 }),
 *   (request, reply, { signal }) => work(signal),
 * ));
 */
export function locked<
  Req extends Pick<FastifyRequest, 'log'> = FastifyRequest,
  Held extends { readonly signal: AbortSignal } = Lease,
  Reply extends Pick<FastifyReply, 'sent'> = FastifyReply,
>(
  lockOf: (request: Req) => Usable<Held, never>,
  handler: (request: Req, reply: Reply, lease: Held) => unknown,
): (request: Req, reply: Reply) => Promise<void> {
  checkRoute('locked', lockOf, handler);
  return async (request, typedReply) => {
    // A route's own type may rule out a 503.
    const reply = typedReply as unknown as FastifyReply;
    let hasBegun = false;
    await useForRequest(lockOf(request), reply.raw, async (lease) => {
      hasBegun = true;
      const payload = await handler(request, typedReply, lease);
      if (!reply.sent && !reply.raw.headersSent) reply.send(payload);
    }).catch((error: unknown) => {
      if (hasBegun) throw error;
      // Fastify's default logger has no level, and discards everything.
      rethrowUnlessUnavailable(
        error,
        request.log.level ? (cause) => request.log.error(cause) : console.error,
      );
      return reply.code(503).headers(RETRY_AFTER).send();
    });
  };
}
