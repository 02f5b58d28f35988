/** Example: `SETNX key token`, and no `EXPIRE`. */

import { wholeLock } from '../fixes.ts';
import { isSlot } from '../lock.ts';
import { code } from '../markup.ts';
import { type Rule, violation } from '../rule.ts';
import { timeoutOf } from '../timeout.ts';

export const noExpiry: Rule = {
  title: 'The lock has no expiry',
  why: 'If the holder crashes, the lock is never released and nobody can acquire it again.',
  fix: (client, ttl, library) =>
    library === 'redis-py'
      ? `give the lock a timeout: ${code(`r.lock(name, timeout=${ttl.seconds})`)}.${ttl.caveat}`
      : library
        ? `give the lock an expiry: ${client.take(ttl)}.${ttl.caveat}`
        : wholeLock(client, ttl),
  shown: { step: '1', scenario: 'the holder crashes' },
  variants: {
    ignored: {
      title: 'The client ignores the expiry',
      why: 'node-redis ignores options in this form, and sets no expiry. If the holder crashes, the key stays forever.',
    },
  },
  checkLock: (lock) =>
    timeoutOf(lock) === 'no' && !isSlot(lock) ? [violation('no-expiry', lock.acquire)] : [],
};
