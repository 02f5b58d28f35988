/** Runs like a deployment that never ends: half of the processes use an earlier version, with the faults of the other scenarios. */
import { RELEASES, type Release, releaseOf, whyMissing } from '@holdfast/testkit';
import type { FaultName } from '../faults/index.ts';
import { startTestbed, type TestbedOptions } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError', 'QuorumError'];
const [WORKERS, CALLERS] = [5, 4];
const WORKLOAD = {
  workers: WORKERS,
  callers: CALLERS,
  ttlMs: 1_000,
  waitMs: 15_000,
  holdMs: 20,
  allowedErrors: ALLOWED_ERRORS,
  allowedReleaseErrors: ALLOWED_ERRORS,
};

interface Part extends Pick<TrialPlan, 'subject' | 'names' | 'bySlot'> {
  readonly what: string;
  readonly testbed: TestbedOptions;
  readonly planned: Readonly<Partial<Record<FaultName, number>>>;
}

const PROCESSES = { killHolder: 8, killWaiter: 4, stopHolder: 8 };
const CONNECTIONS = { killConnections: 4, killSubscriptions: 4, flushScripts: 6 };

const QUORUM = {
  testbed: { nodes: 3, proxiedWorkers: WORKERS, appendonly: true },
  planned: { ...PROCESSES, loseReplies: 6, reset: 6, restartWithData: 3, stopNode: 3 },
};

const parts: readonly Part[] = [
  {
    what: '4 locks',
    testbed: {},
    planned: { ...PROCESSES, ...CONNECTIONS },
    names: ['gauntlet:a', 'gauntlet:b', 'gauntlet:c', 'gauntlet:d'],
  },
  {
    what: '2 semaphores with 3 slots',
    testbed: {},
    planned: { ...PROCESSES, ...CONNECTIONS },
    subject: { kind: 'semaphore', limit: 3, slots: true },
    names: ['gauntlet:seats:a', 'gauntlet:seats:b'],
  },
  {
    what: '2 read-write locks',
    testbed: {},
    planned: { ...PROCESSES, ...CONNECTIONS },
    subject: { kind: 'readWrite', limit: WORKERS * CALLERS },
    names: ['gauntlet:doc:a', 'gauntlet:doc:b'],
  },
  { what: '8 locks over three nodes', ...QUORUM },
  {
    what: '2 semaphores over three nodes',
    ...QUORUM,
    subject: { kind: 'semaphore', limit: 3, slots: true },
    bySlot: true,
    names: ['gauntlet:seats:a', 'gauntlet:seats:b'],
  },
];

/** The workers with the old version, chosen so that both versions use ioredis and node-redis. */
const OLD: readonly number[] = [0, 3, 4];

async function run(
  { what, testbed, planned, ...subject }: Part,
  old: Release,
  seed: number,
): Promise<Outcome> {
  await using servers = await startTestbed(testbed);
  const libraryOf = (worker: number) => (OLD.includes(worker) ? old.module : undefined);
  const plan = { ...WORKLOAD, ...subject, planned, libraryOf, durationMs: 18_000 };
  return outcomeOf({ what, result: await runTrial(servers, plan, seed), planned });
}

function nothing(version: string, why: string): Outcome {
  const hits = [{ fault: `processes of ${version}`, hits: 0, wanted: 1 }];
  const none = { acquisitions: 0, violations: [], explained: 0, largestHandOverMs: undefined };
  return { what: `version ${version}`, hits, ...none, notes: [why] };
}

async function beside(version: string, commit: string, seed: number): Promise<Outcome[]> {
  const missing = whyMissing(commit);
  if (missing !== undefined) return [nothing(version, missing)];
  using old = await releaseOf(commit);
  const outcomes: Outcome[] = [];
  for (const part of parts)
    outcomes.push(await run({ ...part, what: `${version}: ${part.what}` }, old, seed));
  return outcomes;
}

export const versions: Scenario = {
  id: 'versions',
  what: 'processes of each earlier version and of this one together: killed, stopped, cut off',
  onlyFull: true,
  async run({ seed }) {
    const outcomes: Outcome[] = [];
    for (const [version, commit] of Object.entries(RELEASES))
      outcomes.push(...(await beside(version, commit, seed)));
    return outcomes;
  },
};
