/**
 * Holders that need time to stop after their signal aborts. With a longer `cooldownMs`, their work never
 * overlaps under network faults (C19). The control has the same faults and no cooldown.
 *
 * The control's overlap does not depend on the seed. Every holder works until its signal aborts, and every
 * name has more callers than permits, each in another process. A run opens with cuts that last until the holder
 * has stopped, while no other fault is active. So each of them ends a lease for which a connected caller
 * waits, and `STOP_MS` is four times what C6 allows for that hand-off.
 */
import { overlappingWork, slowStops } from '../check/overlapping-work.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { CLIENTS } from '../topology.ts';
import type { Subject } from '../worker/settings.ts';
import { type Context, type Hits, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const STOP_MS = 1_000;
const COOLDOWN_MS = 1_500;
const NAMES = ['gauntlet:a', 'gauntlet:b', 'gauntlet:c', 'gauntlet:d'];

const WORKLOAD = {
  names: NAMES,
  callers: NAMES.length,
  pinned: true,
  mix: { wait: 1 },
  ttlMs: 500,
  stopsEarly: true,
  stopMs: STOP_MS,
  allowedErrors: ['ConnectionError', 'QuorumError'],
  allowedReleaseErrors: ['ConnectionError', 'QuorumError'],
} as const;

const faultsOf = (times: number) => ({
  partitionHolder: 2 * times,
  loseHolderReplies: times,
  delayHolderRequests: times,
  loseReplies: times,
  halfOpen: times,
  delay: times,
  reset: times,
});

const SHORT = {
  workers: 4,
  opening: { isolateHolder: 3 },
  planned: faultsOf(1),
  durationMs: 6_000,
  // Longer than the run, since only faults move the queues.
  waitMs: 90_000,
} satisfies TrialPlan;

const FULL = {
  workers: CLIENTS.length,
  opening: { isolateHolder: 10 },
  planned: faultsOf(8),
  durationMs: 40_000,
  waitMs: 240_000,
} satisfies TrialPlan;

const subjectsOn = (nodes: number): Readonly<Record<string, Subject>> => ({
  '4 locks': { kind: 'lock' },
  // Over a quorum, permits always have slots.
  '4 semaphores': { kind: 'semaphore', limit: 2, slots: nodes > 1, weights: [1] },
});

interface Part {
  readonly what: string;
  readonly subject: Subject;
  readonly nodes: number;
  readonly cooldownMs: number;
}

async function run({ what, subject, nodes, cooldownMs }: Part, { full, seed }: Context): Promise<Outcome> {
  const size = full ? FULL : SHORT;
  const isControl = cooldownMs === 0;
  await using testbed = await startTestbed({ nodes, proxiedWorkers: size.workers });
  // The control is the same library, so it has to pass all other checks.
  const checks = isControl ? () => [] : overlappingWork;
  const bySlot = (nodes > 1 && subject.kind === 'semaphore') || undefined;
  const result = await runTrial(testbed, { ...WORKLOAD, ...size, subject, cooldownMs, checks, bySlot }, seed);
  const { evidence } = result;
  const seen: Hits[] = [
    { fault: 'holders that worked on', hits: slowStops(evidence).length, wanted: size.opening.isolateHolder },
  ];
  if (isControl) seen.push({ fault: 'overlaps (C19)', hits: overlappingWork(evidence).length, wanted: 1 });
  const outcome = outcomeOf({ what, result, planned: size.planned, wanted: size.opening });
  return { ...outcome, hits: [...outcome.hits, ...seen] };
}

/** The workers mostly sleep, so these runs can share the machine. */
function runAllOn(nodes: number, context: Context): Promise<Outcome[]> {
  const parts = Object.entries(subjectsOn(nodes)).flatMap(([name, subject]) => {
    const what = nodes > 1 ? `${name} over three nodes` : name;
    return [
      { what, subject, nodes, cooldownMs: COOLDOWN_MS },
      { what: `control: ${what}, no cooldown`, subject, nodes, cooldownMs: 0 },
    ];
  });
  return Promise.all(parts.map((part) => run(part, context)));
}

export const stopping: Scenario = {
  id: 'stopping',
  what: 'holders that need a second to stop, under network faults; a cooldown keeps the next one out',
  async run(context) {
    return [...(await runAllOn(1, context)), ...(context.full ? await runAllOn(3, context) : [])];
  },
};
