/** Example: `if ((await redis.get(key)) === token) await redis.del(key)`. */

import { unguardedReleases } from '../deletes.ts';
import { atomicRelease } from '../fixes.ts';
import type { Rule } from '../rule.ts';

export const compareThenDelete: Rule = {
  title: 'The compare-and-delete is not atomic',
  why: "The lock can expire and change hands between the GET and the DEL, which then deletes the next holder's lock.",
  fix: atomicRelease,
  shown: { step: '3', scenario: 'release by GET, compare, DEL' },
  needsExpiry: true,
  checkLock: (lock) => unguardedReleases(lock).filter(({ fault }) => fault === 'compare-then-delete'),
};
