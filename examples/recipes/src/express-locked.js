// express-locked.js
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export const locked = (lockOf, handler) => (req, res, next) =>
  useForRequest(lockOf(req), res, (lease) => handler(req, res, lease)).catch((error) =>
    isUnavailable(error) && !res.headersSent ? res.status(503).set('Retry-After', '1').end() : next(error),
  );
