/**
 * Step 2: a second command gives the lock an expiry, so that a dead holder does not keep it. The gap between
 * the two commands is a new bug.
 */
import type { Scenario } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';
import { soldTwice } from './0-check-then-act.ts';
import { buyUnder, keep, neverExpires, waitFor } from './locks/behaviours.ts';
import { chapterCheck, lockWithTimeout, type Missing, negativeTtlCheck } from './locks/lock-with-timeout.ts';

const crashInTheGap = (missing: Missing) =>
  ({
    setup: [['SET', 'stock', 1]],
    shows: ['lock'],
    actors: { A: buyUnder(keep(lockWithTimeout(missing)), 1), B: waitFor(lockWithTimeout(missing)) },
    faults: [{ is: 'crash', actor: 'A' }],
    verdict: neverExpires,
  }) satisfies Partial<Scenario>;

const lock = lockWithTimeout(negativeTtlCheck);

export const withTimeout: Step = {
  id: '2',
  name: 'lock with timeout',
  about:
    "SETNX, then EXPIRE, so a crashed holder's lock expires. A client that fails to acquire it adds the expiry if it is missing. But the lock can also expire under a slow holder.",
  scenarios: [
    {
      ...crashInTheGap(undefined),
      name: 'a crash between SETNX and EXPIRE',
      about: 'A crashes at an arbitrary point. B tries to acquire the lock and does not check its TTL.',
      expects: 'bug',
    },
    {
      ...crashInTheGap(chapterCheck),
      name: 'repaired if “not ttl”',
      about:
        'A crashes at an arbitrary point. When B fails to acquire the lock, it reads the TTL and sets the expiry if the reply is nil or 0, as in Redis in Action. TTL returns -1 for "no expiry", so the check never fires.',
      expects: 'bug',
    },
    {
      ...crashInTheGap(negativeTtlCheck),
      name: 'repaired if “ttl < 0”',
      about:
        'A crashes at an arbitrary point. When B fails to acquire the lock, it reads the TTL and sets the expiry if the reply is -1.',
      expects: 'no bug',
    },
    {
      name: 'one at a time, if no lease runs out',
      about: 'A and B both want the last ticket. The lock has an expiry, but each holder finishes before it.',
      setup: [['SET', 'stock', 1]],
      shows: ['lock', 'stock'],
      actors: { A: buyUnder(lock, 1), B: buyUnder(lock, 1) },
      verdict: (end) => soldTwice(end) ?? end.overlap,
      expects: 'no bug',
    },
    {
      name: 'the lease expires during the work',
      about: 'A and B both want the last ticket, and the lock expires at an arbitrary point.',
      setup: [['SET', 'stock', 1]],
      shows: ['lock', 'stock'],
      actors: { A: buyUnder(keep(lock), 1), B: buyUnder(keep(lock), 1) },
      faults: [{ is: 'expiry', key: 'lock' }],
      verdict: soldTwice,
      expects: 'bug',
    },
  ],
};
