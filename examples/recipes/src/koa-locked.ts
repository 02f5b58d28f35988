// koa-locked.ts
import type { ServerResponse } from 'node:http';
import type { Lease, Lock, ReadWrite, Semaphore } from 'holdfast';
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

interface KoaContext {
  res: ServerResponse;
  status: number;
  set(header: string, value: string): void;
}

export function locked<Context extends KoaContext>(
  lockOf: (ctx: Context) => Lock | Semaphore | ReadWrite['read'],
  handler: (ctx: Context, lease: Lease) => unknown,
) {
  return (ctx: Context) =>
    new Promise((resolve, reject) => {
      const serve = async (lease: Lease) => resolve(await handler(ctx, lease));
      useForRequest(lockOf(ctx), ctx.res, serve).then(resolve, reject);
    }).catch((error) => {
      if (!isUnavailable(error)) throw error;
      ctx.status = 503;
      ctx.set('Retry-After', '1');
    });
}
