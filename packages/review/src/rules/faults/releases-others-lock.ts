/** Example: `try { if (!(await lock())) return; … } finally { await redis.del(key) }`. */

import { deletesWhenRefused } from '../deletes.ts';
import type { Rule } from '../rule.ts';

export const releasesOthersLock: Rule = {
  title: 'The lock is released even if it was not acquired',
  why: 'A process that failed to acquire the lock deletes it, which admits a second holder.',
  fix: () =>
    'release only after a successful acquire: check the reply before the try, defer or using that releases',
  shown: { step: '11', scenario: 'release after a failed acquire' },
  checkLock: (lock) => deletesWhenRefused(lock).filter(({ fault }) => fault === 'releases-others-lock'),
};
