/** Example: `if (Number(await redis.get(key)) < Date.now()) takeOver()`. */
import { type Rule, violation } from '../rule.ts';
import { clockOf, isClientClock } from '../timeout.ts';

export const clientClock: Rule = {
  title: "Expiry depends on the client's clock",
  why: 'A machine whose clock is fast takes a lock or permit that is still in use.',
  fix: (client, ttl, kind) =>
    kind === 'semaphore'
      ? "prune, count and add permits in one script, which takes the time from redis.call('TIME')"
      : `use a server-side TTL: ${client.take(ttl)}; in a script, take the time from redis.call('TIME')`,
  shown: { step: '4', scenario: 'a clock 10 ms ahead' },
  checkLock(lock) {
    const clock = clockOf(lock);
    return clock ? [violation('client-clock', clock)] : [];
  },
  checkSemaphore: ({ prunes }) =>
    prunes
      .filter(isClientClock)
      .slice(0, 1)
      .map((clock) => violation('client-clock', clock)),
};
