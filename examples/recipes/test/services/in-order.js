import { inOrder } from '../../src/in-order.js';

export default ({ holdfast, work }) => ({
  receive: (n, plan) => inOrder(holdfast, '7', (signal) => work(String(n), plan, signal)),
  /** Passes a message on from a handler, which does not await it. */
  async forward(from, to) {
    let forwarded;
    await inOrder(holdfast, from, async () => {
      await work('receive', { until: 'forward' });
      forwarded = inOrder(holdfast, to, async () => 'handled').catch(String);
      await work('carry on', { ms: 1_500 });
    });
    return forwarded;
  },
});
