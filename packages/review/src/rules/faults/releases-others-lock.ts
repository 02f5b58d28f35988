/** Example: `try { if (!(await lock())) return; … } finally { await redis.del(key) }`. */

import { deletesWhenRefused } from '../deletes.ts';
import type { Attempts } from '../lock.ts';
import { ignoresRefusal } from '../refusal.ts';
import type { Rule, Violation } from '../rule.ts';

export const releasesOthersLock: Rule = {
  title: 'The lock is released even if it was not acquired',
  why: 'A process that was refused releases a lock or permit that it does not hold, which admits one holder too many.',
  fix: () =>
    'release only after a successful acquire: check the reply before the try, defer or using that releases',
  shown: { step: '11', scenario: 'release after a failed acquire' },
  checkLock: check,
  // A caller that also does the work has probably not been refused, as when a pop waits for a permit.
  checkSemaphore: (semaphore) => (ignoresRefusal(semaphore.holds) ? [] : check(semaphore)),
};

function check(attempts: Attempts): Violation[] {
  return deletesWhenRefused(attempts).filter(({ fault }) => fault === 'releases-others-lock');
}
