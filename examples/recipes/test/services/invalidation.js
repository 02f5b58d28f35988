import { cachedProduct } from '../../src/cache-fill.js';
import { updateProduct } from '../../src/invalidation.js';

// A key stands in for the database row. Each write raises the price by one.
export default ({ holdfast, redis, work }) => {
  const writes = [];
  return {
    /** The plan runs after the row has been read. */
    read: (plan) =>
      cachedProduct(holdfast, 1, async (_, signal) => {
        const price = Number(await redis.get('row'));
        await work('query', plan, signal);
        return price;
      }),
    /** Resolves with the new price. */
    write(throwsAfterCommit) {
      let price;
      const written = updateProduct(holdfast, 1, async () => {
        price = await redis.incr('row');
        if (throwsAfterCommit) throw new Error(throwsAfterCommit);
      });
      writes.push(written);
      return written.then(() => price);
    },
    finishRequests: () => Promise.allSettled(writes),
  };
};
