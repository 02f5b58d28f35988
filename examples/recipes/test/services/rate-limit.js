import { strictlyRateLimited } from '../../src/rate-limit.js';

export default ({ holdfast, work }) => ({
  request: (id, plan) => strictlyRateLimited(holdfast, (signal) => work(`call ${id}`, plan, signal)),
});
