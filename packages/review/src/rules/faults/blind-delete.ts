/** Example: `SET key token NX PX 30000`, the work, and then `DEL key`. */

import { unguardedReleases } from '../deletes.ts';
import { atomicRelease } from '../fixes.ts';
import type { Rule } from '../rule.ts';

export const blindDelete: Rule = {
  title: 'The lock is deleted without an ownership check',
  why: "If the work lasts longer than the expiry, this deletes the next holder's lock.",
  fix: atomicRelease,
  shown: { step: '11', scenario: 'a blind DEL after the lease has expired' },
  needsExpiry: true,
  checkLock: (lock) => unguardedReleases(lock).filter(({ fault }) => fault === 'blind-delete'),
};
