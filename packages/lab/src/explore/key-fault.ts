/** The events that change keys, besides the commands of the actors. */
import type { Redis } from 'ioredis';
import type { InjectedFault } from './scenario.ts';

type KeyFault = Exclude<InjectedFault, { is: 'crash' }>;

/** Lets the event happen if the key has the expected value. Returns who did what, for the output. */
export async function injectKeyFault(one: KeyFault, redis: Redis): Promise<{ who: string; what: string }> {
  const { key, of } = one;
  const isIt = of === undefined || (await redis.get(key)) === of;
  return one.is === 'expiry' ? expiry(key, isIt, redis) : removal(key, isIt, redis);
}

async function expiry(key: string, isIt: boolean, redis: Redis) {
  const runsOut = isIt && (await redis.pttl(key)) > 0;
  if (runsOut) await redis.del(key);
  return { who: 'time', what: runsOut ? `${key} expires` : `${key} does not expire` };
}

async function removal(key: string, isIt: boolean, redis: Redis) {
  const removed = isIt && (await redis.del(key)) > 0;
  return { who: 'operator', what: removed ? `deletes ${key} manually` : `finds no ${key} to delete` };
}
