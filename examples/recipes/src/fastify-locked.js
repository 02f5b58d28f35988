// fastify-locked.js
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export const locked = (lockOf, handler) => async (request, reply) => {
  await useForRequest(lockOf(request), reply.raw, async (lease) => {
    const payload = await handler(request, reply, lease);
    if (!reply.sent && !reply.raw.headersSent) reply.send(payload);
  }).catch((error) => {
    if (!isUnavailable(error)) throw error;
    return reply.code(503).header('Retry-After', '1').send();
  });
};
