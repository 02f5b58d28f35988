import { rateLimited, strictlyRateLimited } from '../../src/rate-limit.js';

export default ({ holdfast, work }) => ({
  request: (id, plan) => rateLimited(holdfast, (signal) => work(`call ${id}`, plan, signal)),
  strictRequest: (id, plan) => strictlyRateLimited(holdfast, (signal) => work(`call ${id}`, plan, signal)),
});
