// host.js installs the shutdown in every service.
import { shutDownGracefully } from 'holdfast/shutdown';

export default ({ holdfast, redis, work }) => {
  const sell = (plan) =>
    holdfast.lock('till', { waitMs: Infinity }).use(({ signal }) => work('sale', plan, signal));
  const requests = [];
  return {
    sell,
    setGrace: (graceMs) => void shutDownGracefully(holdfast, { graceMs }),
    /** A sale that the shutdown knows about, and that still needs Redis after the release. */
    request() {
      const response = sell().then(() => redis.incr('receipts'));
      requests.push(response);
      return response;
    },
    finishRequests: () => Promise.allSettled(requests),
  };
};
