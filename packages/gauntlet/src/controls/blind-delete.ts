/** SET NX PX, with a release that deletes the key without checking who holds the lock. */
import type { Control } from './control.ts';
import { controlHold } from './hold.ts';
import { newHolder, newStamp, polling } from './polling.ts';

export const blindDelete: Control = (redis, { ttlMs }) =>
  polling(async (name) => {
    const taken = await redis.set(name, newHolder(), 'PX', ttlMs, 'NX');
    if (taken !== 'OK') return undefined;
    return controlHold(ttlMs, newStamp(), async () => (await redis.del(name)) === 1);
  });
