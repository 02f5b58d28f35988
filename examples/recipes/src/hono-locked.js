// hono-locked.js
import { useForStream } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export const locked = (lockOf, handler) => (c) =>
  useForStream(lockOf(c), (lease) => handler(c, lease), { signal: c.req.raw.signal }).catch((error) => {
    if (!c.req.raw.signal.aborted && !isUnavailable(error)) throw error;
    return c.body(null, 503, { 'Retry-After': '1' });
  });
