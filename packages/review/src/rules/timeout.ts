/** Whether and how a lock expires. */
import type { Event, Timeout } from '../analysis/event.ts';
import { groupBy } from '../multimap.ts';
import type { Access, Hold } from './hold.ts';
import type { Lock } from './lock.ts';

/** The EXPIRE commands after the acquire, except repairs of a missing expiry. */
export const expiries = (hold: Hold): Access[] => hold.expires.filter(({ ttl }) => ttl === undefined);

/** The comparison with the client's clock, if that is what ends the lock. */
export function clockOf({ holds, won, elsewhere }: Lock): Event | undefined {
  // The comparison on a refused path is the one that takes the lock over.
  return [...holds.filter(({ got }) => got === 'no'), ...won, elsewhere].flatMap(({ clocks }) => clocks)[0];
}

/** `no` if some caller never sets an expiry; `unknown` if it is optional and no caller settles it. */
export function timeoutOf(lock: Lock): Timeout {
  const { won } = lock;
  if (clockOf(lock)) return 'yes';
  if (won.some((hold) => hold.acquire.timeout === 'no' && expiries(hold).length > 0)) return 'yes';
  const contexts = groupBy(won, ({ entry }) => entry);
  const always = (timeout: Timeout) => (holds: readonly Hold[]) =>
    holds.every(({ acquire }) => acquire.timeout === timeout);
  if (contexts.some((holds) => always('no')(holds) && holds.some(({ truncated }) => !truncated))) return 'no';
  return contexts.some(always('yes')) ? 'yes' : 'unknown';
}
