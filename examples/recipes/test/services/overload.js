import { isUnavailable } from 'holdfast/http';

// The settings of docs/guides/overload.md, and the error handling of docs/stack/http.md.
export default ({ holdfast, work }) => {
  const { WAIT_MS = 2_000, MAX_HOLD_MS = 30_000 } = process.env;
  const options = { limit: 2, maxWaiters: 4, waitMs: Number(WAIT_MS), maxHoldMs: Number(MAX_HOLD_MS) };
  const renderer = holdfast.semaphore('renderer', options);
  return {
    async get(plan) {
      try {
        await renderer.use(({ signal }) => work('render', plan, signal), { keepResult: true });
        return { status: 200, body: 'page' };
      } catch (error) {
        if (!isUnavailable(error)) throw error;
        return { status: 503, body: error.code };
      }
    },
  };
};
