import { inOrder } from '../../src/in-order.js';

export default ({ holdfast, work }) => ({
  receive: (n, plan) => inOrder(holdfast, '7', (signal) => work(String(n), plan, signal)),
});
