/**
 * Step 3: one command sets the lock and its expiry, so there is no gap. One problem remains: a lease may end
 * while its holder is still working.
 */
import type { Scenario } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';
import { soldTwice } from './0-check-then-act.ts';
import {
  acquireAndRelease,
  acquireAndVerify,
  buyUnder,
  keep,
  LEASE_OF_A_ENDS,
  neverExpires,
  releasedByOther,
  waitFor,
} from './locks/behaviours.ts';
import type { Release } from './locks/lab-lock.ts';
import { oneCommandLock } from './locks/one-command-lock.ts';
import {
  releaseByDelex,
  releaseByDelifeq,
  releaseByScript,
  releaseChecked,
  releaseWatched,
} from './locks/releases.ts';

const ABOUT = "A's lease expires before A releases it, and B acquires the lock.";

/** A key that does not exist. Deleting it has no effect, but shows whether the server has the command. */
const NONE = 'holdfast-lab:none';

const lateRelease = (release: Release) =>
  ({
    about: ABOUT,
    shows: ['lock'],
    actors: { A: acquireAndRelease({ ...oneCommandLock, release }), B: acquireAndVerify(oneCommandLock) },
    faults: [LEASE_OF_A_ENDS],
    verdict: releasedByOther,
  }) satisfies Partial<Scenario>;

export const oneCommand: Step = {
  id: '3',
  name: 'one command',
  about:
    'SET NX PX creates the lock and its expiry atomically. The release is a compare-and-delete, using a script, WATCH, or a single command on servers that have one.',
  scenarios: [
    {
      name: 'the holder crashes',
      about:
        'A crashes at an arbitrary point while B tries to acquire the lock. The key always has an expiry.',
      setup: [['SET', 'stock', 1]],
      shows: ['lock'],
      actors: { A: buyUnder(oneCommandLock), B: waitFor(oneCommandLock) },
      faults: [{ is: 'crash', actor: 'A' }],
      verdict: neverExpires,
      expects: 'no bug',
    },
    {
      name: 'one at a time, if no lease runs out',
      about: 'A and B both want the last ticket. The lock has an expiry, but each holder finishes before it.',
      setup: [['SET', 'stock', 1]],
      shows: ['lock', 'stock'],
      actors: { A: buyUnder(oneCommandLock), B: buyUnder(oneCommandLock) },
      verdict: (end) => soldTwice(end) ?? end.overlap,
      expects: 'no bug',
    },
    { ...lateRelease(releaseChecked), name: 'release by GET, compare, DEL', expects: 'bug' },
    { ...lateRelease(releaseWatched), name: 'release by WATCH', expects: 'no bug' },
    { ...lateRelease(releaseByScript), name: 'release by a script', expects: 'no bug' },
    {
      ...lateRelease(releaseByDelifeq),
      name: 'release by DELIFEQ',
      needs: ['DELIFEQ', NONE, '-'],
      since: 'Valkey 9.0',
      expects: 'no bug',
    },
    {
      ...lateRelease(releaseByDelex),
      name: 'release by DELEX IFEQ',
      needs: ['DELEX', NONE, 'IFEQ', '-'],
      since: 'Redis 8.4',
      expects: 'no bug',
    },
    {
      name: 'the lease expires during the work',
      about:
        'A and B both want the last ticket, and the lock expires at an arbitrary point. No lock can prevent this on its own: renewal makes it rare, a fencing token makes it harmless (step 9).',
      setup: [['SET', 'stock', 1]],
      shows: ['lock', 'stock'],
      actors: { A: buyUnder(keep(oneCommandLock), 1), B: buyUnder(keep(oneCommandLock), 1) },
      faults: [{ is: 'expiry', key: 'lock' }],
      verdict: soldTwice,
      expects: 'bug',
    },
  ],
};
