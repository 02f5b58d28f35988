/** Example: `SETNX key token`, and no `EXPIRE`. */

import { caveatOn, wholeLock } from '../fixes.ts';
import { isSlot } from '../lock.ts';
import { type Rule, violation } from '../rule.ts';
import { timeoutOf } from '../timeout.ts';

export const noExpiry: Rule = {
  title: 'The lock has no expiry',
  why: 'If the holder crashes, the lock is never released and nobody can acquire it again.',
  fix: (client, ttl, library) =>
    library === 'redis-py'
      ? `give the lock a timeout: r.lock(name, timeout=${ttl.seconds}).${caveatOn(ttl)}`
      : library
        ? `give the lock an expiry: ${client.take(ttl)}.${caveatOn(ttl)}`
        : wholeLock(client, ttl),
  shown: { step: '1', scenario: 'the holder crashes' },
  checkLock: (lock) =>
    timeoutOf(lock) === 'no' && !isSlot(lock) ? [violation('no-expiry', lock.acquire)] : [],
};
