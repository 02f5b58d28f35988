/**
 * Holders that work for a random part of the default cooldown after their signal aborts. Their work never
 * overlaps under network faults (C19). The controls have the same faults and a cooldown of 0.
 *
 * Every holder works until its signal aborts, and every name has more callers than permits, each in another
 * process. A run opens with cuts that last until the holder has stopped, while no other fault is active. So
 * every name loses a lease for which a connected caller waits.
 */
import type { Evidence } from '../check/evidence.ts';
import { overlappingWork, slowStops } from '../check/overlapping-work.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { CLIENTS } from '../topology.ts';
import type { StoppingCall, Subject } from '../worker/settings.ts';
import { type Context, type Hits, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const NAMES = ['gauntlet:a', 'gauntlet:b', 'gauntlet:c', 'gauntlet:d'];

const WORKLOAD = {
  pinned: true,
  mix: { wait: 1 },
  // Its cooldown is four times what C6 allows for a hand-off, so that a control overlaps on a busy machine too.
  ttlMs: 2_000,
  stopsEarly: true,
  stopsSlowly: true,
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
  opening: { isolateHolders: 1 },
  planned: faultsOf(1),
  durationMs: 6_000,
  // Longer than the run, since only faults move the queues.
  waitMs: 90_000,
} satisfies TrialPlan;

const FULL = {
  workers: CLIENTS.length,
  opening: { isolateHolders: 3 },
  planned: faultsOf(8),
  durationMs: 40_000,
  waitMs: 240_000,
} satisfies TrialPlan;

const QUORUM_CALLS: readonly StoppingCall[] = ['use', 'all', 'lead', 'close-use', 'close-acquire'];
const CALLS: readonly StoppingCall[] = [...QUORUM_CALLS, 'localTurns', 'transact', 'singleFlight'];

interface Part {
  readonly what: string;
  readonly subject: Subject;
  readonly nodes: number;
  readonly isControl?: true;
}

/** The short form has neither the quorum nor read-write locks, and one control. */
function partsOn(nodes: number, full: boolean): Part[] {
  const calls = nodes > 1 ? QUORUM_CALLS : CALLS;
  const subjects: Readonly<Record<string, Subject>> = {
    '4 locks': { kind: 'lock' },
    // Over a quorum, permits always have slots.
    '4 semaphores': { kind: 'semaphore', limit: 2, slots: nodes > 1, weights: [1] },
    ...(full && nodes === 1 && { '4 read-write locks': { kind: 'readWrite', limit: FULL.workers } }),
    [`${calls.length} calls`]: { kind: 'stoppers', calls },
  };
  return Object.entries(subjects).flatMap(([name, subject]): Part[] => {
    const part = { what: nodes > 1 ? `${name} over three nodes` : name, subject, nodes };
    const control = { ...part, what: `control: ${part.what}, no cooldown`, isControl: true } as const;
    return full || subject.kind === 'stoppers' ? [part, control] : [part];
  });
}

const hasOverlap = (evidence: Evidence): boolean => overlappingWork(evidence).length > 0;

async function run({ what, subject, nodes, isControl }: Part, { full, seed }: Context): Promise<Outcome> {
  const size = full ? FULL : SHORT;
  await using testbed = await startTestbed({ nodes, proxiedWorkers: size.workers });
  const names = subject.kind === 'stoppers' ? subject.calls.map((call) => `gauntlet:${call}`) : NAMES;
  const plan = {
    ...{ ...WORKLOAD, ...size, subject, names, callers: names.length },
    // The control is the same library, so it has to pass all other checks.
    ...(isControl ? { cooldownMs: 0, isEnough: hasOverlap } : { checks: overlappingWork }),
    bySlot: (nodes > 1 && subject.kind === 'semaphore') || undefined,
  };
  const result = await runTrial(testbed, plan, seed);
  const { evidence } = result;
  const stops = slowStops(evidence);
  const seen: Hits[] = [
    { fault: 'holders that worked on', hits: stops.length, wanted: names.length },
    {
      fault: 'names on which they did',
      hits: new Set(stops.map(({ name }) => name)).size,
      wanted: names.length,
    },
  ];
  if (isControl) seen.push({ fault: 'overlaps (C19)', hits: overlappingWork(evidence).length, wanted: 1 });
  const outcome = outcomeOf({ what, result, planned: size.planned, wanted: size.opening });
  return { ...outcome, acquisitions: evidence.visits.length, hits: [...outcome.hits, ...seen] };
}

/** The workers mostly sleep, so these runs can share the machine. */
const runAllOn = (nodes: number, context: Context): Promise<Outcome[]> =>
  Promise.all(partsOn(nodes, context.full).map((part) => run(part, context)));

export const stopping: Scenario = {
  id: 'stopping',
  what: 'holders that need time to stop, under network faults; the default cooldown keeps the next one out',
  async run(context) {
    return [...(await runAllOn(1, context)), ...(context.full ? await runAllOn(3, context) : [])];
  },
};
