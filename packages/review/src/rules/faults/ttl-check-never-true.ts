/** Example: `if not conn.ttl(key): conn.expire(key, 30)`. */

import { atomicAcquire } from '../fixes.ts';
import { type Rule, violation } from '../rule.ts';

export const ttlCheckNeverTrue: Rule = {
  title: 'The check for a missing expiry is never true',
  why: 'TTL returns -1 for a key without an expiry. This check treats that as a valid TTL, so the repair never runs.',
  fix: (client, ttl) => `${atomicAcquire(client, ttl)}; then there is nothing to repair`,
  shown: { step: '2', scenario: 'repaired if “not ttl”' },
  checkLock: ({ holds }) =>
    holds.flatMap((hold) => hold.neverTrue).map((event) => violation('ttl-check-never-true', event)),
};
