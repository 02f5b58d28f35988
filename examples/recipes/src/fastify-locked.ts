// fastify-locked.ts
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Lease, Lock, ReadWrite, Semaphore } from 'holdfast';
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export function locked<Req extends FastifyRequest>(
  lockOf: (request: Req) => Lock | Semaphore | ReadWrite['read'],
  handler: (request: Req, reply: FastifyReply, lease: Lease) => unknown,
) {
  return async (request: Req, reply: FastifyReply) => {
    await useForRequest(lockOf(request), reply.raw, async (lease) => {
      const payload = await handler(request, reply, lease);
      if (!reply.sent && !reply.raw.headersSent) reply.send(payload);
    }).catch((error) => {
      if (!isUnavailable(error)) throw error;
      return reply.code(503).header('Retry-After', '1').send();
    });
  };
}
