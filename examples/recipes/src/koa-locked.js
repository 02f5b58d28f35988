// koa-locked.js
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export const locked = (lockOf, handler) => (ctx) =>
  new Promise((resolve, reject) => {
    const serve = async (lease) => resolve(await handler(ctx, lease));
    useForRequest(lockOf(ctx), ctx.res, serve).then(resolve, reject);
  }).catch((error) => {
    if (!isUnavailable(error)) throw error;
    ctx.status = 503;
    ctx.set('Retry-After', '1');
  });
