/** Step 5: a counter on the server decides who is first. */
import type { FinalState, Scenario } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';
import { acquireFair, releaseFair } from './semaphores/fair.ts';
import {
  acquiresAndHolds,
  acquiresAndReleases,
  existingHolder,
  holdsPermit,
  KEYS,
} from './semaphores/permit.ts';
import { inMulti, oneByOne, type Pipeline } from './semaphores/pipeline.ts';
import { REFUSES_AT_ONCE } from './semaphores/refusal.ts';

const shows = Object.values(KEYS);
const tries = (pipeline: Pipeline) => acquiresAndHolds((actor) => acquireFair(actor, { pipeline, limit: 2 }));

/** C holds one of the two permits all the time. */
const oneSeatLeft = {
  limit: 2,
  shows,
  setup: existingHolder('c1', { agoMs: 5 }),
};

const triesTheOnlySeat = acquiresAndReleases(
  (actor) => acquireFair(actor, { pipeline: inMulti, limit: 1 }),
  releaseFair,
);

function stolen({ outcomes }: FinalState): string | undefined {
  const thief = Object.entries(outcomes).find(([, one]) => one.is === 'done' && one.value === true);
  return thief && `${thief[0]} acquired the permit that C holds`;
}

const scenarios: readonly Scenario[] = [
  {
    name: 'no permit left, with clock skew',
    about:
      'C acquired the only permit with a clock 10 ms ahead. A is 10 ms ahead and B 10 ms behind. This skew breaks step 4, but does not affect a counter.',
    shows,
    setup: existingHolder('c1', { agoMs: -10 }),
    actors: { A: triesTheOnlySeat, B: triesTheOnlySeat, C: holdsPermit },
    clockAheadMs: { A: 10, B: -10 },
    verdict: stolen,
    expects: 'no bug',
  },
  {
    ...oneSeatLeft,
    name: 'one permit left, commands one by one',
    about:
      'C holds one of two permits; A and B compete for the other. A increments the counter first, but B adds its entry first and is admitted. Then A ranks before B and is admitted too.',
    actors: { A: tries(oneByOne), B: tries(oneByOne), C: holdsPermit },
    expects: 'bug',
  },
  {
    ...oneSeatLeft,
    name: 'one permit left, each pipeline in MULTI/EXEC',
    about:
      "As above, with each pipeline in a transaction, as in Redis in Action. B can still run between A's two transactions.",
    actors: { A: tries(inMulti), B: tries(inMulti), C: holdsPermit },
    expects: 'bug',
  },
];

export const fairSemaphore: Step = {
  id: '5',
  name: 'fair semaphore',
  about: `A server-side counter ranks the holders. Clocks only decide expiry, so a little skew is harmless. But the client with the lower number may add its entry last, and take a permit that was already granted. ${REFUSES_AT_ONCE}`,
  scenarios,
};
