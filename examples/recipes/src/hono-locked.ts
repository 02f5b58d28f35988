// hono-locked.ts
import type { Lease, Lock, Semaphore } from 'holdfast';
import { useForStream } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

interface HonoContext {
  req: { raw: Request };
  body(data: null, status: 503, headers: Record<string, string>): Response;
}

export function locked<Context extends HonoContext>(
  lockOf: (c: Context) => Lock | Semaphore,
  handler: (c: Context, lease: Lease) => Response | Promise<Response>,
) {
  return (c: Context) =>
    useForStream(lockOf(c), (lease) => handler(c, lease), { signal: c.req.raw.signal }).catch((error) => {
      if (!c.req.raw.signal.aborted && !isUnavailable(error)) throw error;
      return c.body(null, 503, { 'Retry-After': '1' });
    });
}
