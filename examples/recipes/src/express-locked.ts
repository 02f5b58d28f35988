// express-locked.ts
import type { NextFunction, Request, Response } from 'express';
import type { Lease, Lock, ReadWrite, Semaphore } from 'holdfast';
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export function locked<Req extends Request>(
  lockOf: (req: Req) => Lock | Semaphore | ReadWrite['read'],
  handler: (req: Req, res: Response, lease: Lease) => unknown,
) {
  return (req: Req, res: Response, next: NextFunction) =>
    useForRequest(lockOf(req), res, (lease) => handler(req, res, lease)).catch(
      (error) =>
        isUnavailable(error) && !res.headersSent
          ? res.status(503).set('Retry-After', '1').end()
          : next(error),
    );
}
