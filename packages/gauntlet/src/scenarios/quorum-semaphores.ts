/**
 * Contended semaphores over three nodes, on links with jitter. In each run, one node is down for a while, which
 * excuses nothing but the moments at which it leaves and returns.
 */
import type { Evidence } from '../check/evidence.ts';
import { freePermits, freePermitsWhenSaturated } from '../check/free-permits.ts';
import { racesIn, ties } from '../check/ties.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { areEnough, type Context, type Hits, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const namesOf = (length: number): string[] => Array.from({ length }, (_, i) => `gauntlet:seats:${i}`);

const WORKERS = 3;
const WORKLOAD = {
  workers: WORKERS,
  bySlot: true,
  // Long enough for a busy machine. C6 finds a waiter that is stuck.
  ttlMs: 5_000,
  waitMs: 30_000,
  holdMs: 20,
  longHolds: 0,
  allowedErrors: ['QuorumError'],
  allowedReleaseErrors: ['QuorumError'],
} as const;

interface Part {
  readonly what: string;
  readonly jitterMs: number;
  readonly plan: Partial<TrialPlan>;
  /** What the checks have judged, and how much of it a short run needs. */
  seenIn(evidence: Evidence): Hits;
}

const acquisitions = ({ leases }: Evidence): Hits => ({
  fault: 'acquisitions',
  hits: leases.length,
  wanted: 50,
});

const PARTS: readonly Part[] = [
  {
    what: 'simultaneous tries for 2 or 3 of 3 permits',
    jitterMs: 25,
    plan: {
      subject: { kind: 'semaphore', limit: 3, slots: true, weights: [2, 3] },
      names: namesOf(40),
      callers: 8,
      crowdMs: 400,
      inStep: true,
      mix: { try: 1 },
      checks: ties,
    },
    seenIn: (evidence) => ({ fault: 'races', hits: racesIn(evidence).length, wanted: 40 }),
  },
  {
    // Each semaphore has few callers, and none that tries, since any request makes up for a missed release.
    what: 'waits for 1 to 3 of 3 permits',
    jitterMs: 2,
    plan: {
      subject: { kind: 'semaphore', limit: 3, slots: true, weights: [1, 2, 3] },
      names: namesOf(4),
      callers: 4,
      pinned: true,
      holdMs: 4,
      mix: { wait: 1 },
      checks: freePermits,
    },
    seenIn: acquisitions,
  },
  {
    what: 'waits and tries for 5 to 30 of 100 permits',
    jitterMs: 2,
    plan: {
      subject: { kind: 'semaphore', limit: 100, slots: true, weights: [5, 10, 15, 20, 25, 30] },
      names: namesOf(1),
      callers: 3,
      mix: { wait: 4, try: 1 },
      checks: freePermitsWhenSaturated,
    },
    seenIn: acquisitions,
  },
];

async function run({ what, jitterMs, plan, seenIn }: Part, { full, seed }: Context): Promise<Outcome> {
  await using testbed = await startTestbed({ nodes: 3, proxiedWorkers: WORKERS, jitterMs });
  const planned = { nodeDown: full ? 2 : 1 };
  const isEnough = (evidence: Evidence): boolean => areEnough([seenIn(evidence)]);
  const durationMs = full ? 20_000 : 3_000;
  const result = await runTrial(testbed, { ...WORKLOAD, ...plan, planned, isEnough, durationMs }, seed);
  const outcome = outcomeOf({ what, result, planned });
  return { ...outcome, hits: [...outcome.hits, seenIn(result.evidence)] };
}

export const quorumSemaphores: Scenario = {
  id: 'quorum-semaphores',
  what: 'weighted tries and waits over three nodes, with jitter and a node down',
  async run(context) {
    const outcomes: Outcome[] = [];
    for (const part of PARTS) outcomes.push(await run(part, context));
    return outcomes;
  },
};
