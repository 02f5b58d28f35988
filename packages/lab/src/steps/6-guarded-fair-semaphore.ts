/** Step 6: a short lock around the fair semaphore, so that nobody acts between counting and ranking. */
import type { Scenario } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';
import { releaseFair } from './semaphores/fair.ts';
import { acquireGuarded, acquireGuardedToTheEnd, GUARD } from './semaphores/guard.ts';
import {
  acquiresAndHolds,
  acquiresAndReleases,
  existingHolder,
  holdsPermit,
  KEYS,
  TIMEOUT_MS,
} from './semaphores/permit.ts';
import { inMulti, oneByOne } from './semaphores/pipeline.ts';
import { REFUSES_AT_ONCE } from './semaphores/refusal.ts';

const shows = [GUARD, ...Object.values(KEYS)];

const visitor = acquiresAndReleases(
  (actor) => acquireGuarded(actor, { limit: 1, pipeline: oneByOne }),
  releaseFair,
);
const second = acquiresAndReleases(
  (actor) => acquireGuarded(actor, { limit: 2, pipeline: oneByOne }),
  releaseFair,
);
const guest = acquiresAndHolds((actor) => acquireGuarded(actor, { limit: 1, pipeline: inMulti }));
const carefulGuest = acquiresAndHolds((actor) =>
  acquireGuardedToTheEnd(actor, { limit: 1, pipeline: inMulti }),
);

const scenarios: readonly Scenario[] = [
  {
    name: 'one permit, commands one by one',
    about:
      "A and B compete for one permit. The guard's holder increments the counter and checks its rank before anyone else can.",
    shows,
    actors: { A: visitor, B: visitor },
    expects: 'no bug',
  },
  {
    name: 'one permit left, with clock skew',
    about:
      "C holds one of two permits; A and B compete for the other. A's clock is 10 ms ahead, and B's 10 ms behind.",
    shows,
    limit: 2,
    setup: existingHolder('c1', { agoMs: 5 }),
    actors: { A: second, B: second, C: holdsPermit },
    clockAheadMs: { A: 10, B: -10 },
    expects: 'no bug',
  },
  {
    name: 'the guard holder crashes',
    about:
      'A may crash at any point. If it holds the guard, nobody gets a permit until the guard expires, but the limit is never exceeded.',
    shows,
    actors: { A: visitor, B: visitor },
    faults: [{ is: 'crash', actor: 'A' }],
    expects: 'no bug',
  },
  {
    name: 'the guard expires between the pipelines',
    about:
      'A stalls between its two pipelines until the guard expires. B acquires the guard and a permit, then A ranks before it: the race of step 5 again.',
    shows,
    actors: { A: guest, B: guest },
    faults: [{ is: 'expiry', key: GUARD }],
    expects: 'bug',
  },
  {
    name: 'the guard expires, and its release detects that',
    about:
      "An addition to the book's algorithm: a client that finds on release that it lost the guard gives up its permit.",
    shows,
    actors: { A: carefulGuest, B: carefulGuest },
    faults: [{ is: 'expiry', key: GUARD }],
    expects: 'no bug',
  },
  {
    name: 'a clock ahead by a whole timeout',
    about: "B's clock is ahead by the full timeout, so B prunes the permit that A has just acquired.",
    shows,
    actors: { A: guest, B: guest },
    clockAheadMs: { B: TIMEOUT_MS },
    expects: 'bug',
  },
];

export const guardedFairSemaphore: Step = {
  id: '6',
  name: 'guarded fair semaphore',
  about: `The fair semaphore, acquired under a short-lived guard lock. It is only as safe as that lock, so a client should proceed only if the release confirms that it still held the guard. Clock skew must stay below the permit timeout. ${REFUSES_AT_ONCE}`,
  scenarios,
};
