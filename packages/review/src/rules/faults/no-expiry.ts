/** Example: `SETNX key token`, and no `EXPIRE`. */

import { CLIENTS } from '../clients.ts';
import { atomicAcquire } from '../fixes.ts';
import { isSlot } from '../lock.ts';
import { type Rule, violation } from '../rule.ts';
import { timeoutOf } from '../timeout.ts';

export const noExpiry: Rule = {
  title: 'The lock has no expiry',
  why: 'If the holder crashes, the lock is never released and nobody can acquire it again.',
  fix: (client, ttl) =>
    client === CLIENTS.redisPy
      ? `${atomicAcquire(client, ttl)}; with r.lock(name) pass timeout=30`
      : atomicAcquire(client, ttl),
  shown: { step: '1', scenario: 'the holder crashes' },
  checkLock: (lock) =>
    timeoutOf(lock) === 'no' && !isSlot(lock) ? [violation('no-expiry', lock.acquire)] : [],
};
