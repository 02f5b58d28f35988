import type { Cluster, Redis } from 'ioredis';
import { eventually } from '../../../../testkit/src/index.ts';

const PATIENCE_US = 600e6;
/** A script, so that it runs on the queue's node. */
const SUBSCRIBERS = "return redis.call('pubsub', ARGV[1], ARGV[2])[2]";

/**
 * Takes a name, and stores the state of an overload that lasts for minutes, whatever the machine's speed.
 * Returns a function that ends it. `simulation/overload-mark` has overloads that arise by themselves.
 */
export async function overloadQueue(
  target: { acquire(): Promise<unknown> },
  nodes: readonly (Redis | Cluster)[],
  queue: string,
): Promise<() => Promise<unknown>> {
  const offers = queue.replace(/:(queue|waiters|turns):/, ':offers:');
  await target.acquire();
  target.acquire().catch(() => {});
  for (const redis of nodes) {
    await eventually(async () => (await redis.zcard(queue)) === 1);
    const [first = '', ticket] = await redis.zrange(queue, '0', '0', 'WITHSCORES');
    // An old waiter whose process has not subscribed would be dropped.
    const [kind, channel = ''] = first.split(' ').slice(-2);
    await eventually(() =>
      redis.eval(SUBSCRIBERS, 1, queue, kind === 's' ? 'shardnumsub' : 'numsub', channel),
    );
    const [its, nowUs] = [first.charCodeAt(25), Number(ticket)];
    // A copy under another holderId, since a real waiter of a quorum may write its own ticket again.
    await redis.zadd(queue, nowUs - 0.6 * PATIENCE_US, `hf1-${'0'.repeat(21)}${first.slice(25)}`);
    await redis.zadd(
      offers,
      `-0.${its}`,
      `overload ${its} 8 ${nowUs - PATIENCE_US} ${nowUs} ${PATIENCE_US} timeout 0`,
    );
  }
  return () => Promise.all(nodes.map((redis) => redis.del(offers)));
}
