/**
 * A permanent rolling deployment: three released versions and the working copy contend for the same locks
 * under faults.
 */
import { RELEASES, releaseOf, whyMissing } from '@holdfast/testkit';
import { accountsOf, type Books, WALLETS } from '../books.ts';
import { type ReleasedBuild, type ReleasedVersion, type Version, WORKING_COPY } from '../builds.ts';
import type { Evidence } from '../check/evidence.ts';
import { groupBy } from '../check/group-by.ts';
import type { FaultName } from '../faults/index.ts';
import { startTestbed, type TestbedOptions } from '../harness/testbed.ts';
import { type Result, runTrial, type TrialPlan } from '../harness/trial.ts';
import { seeded } from '../random.ts';
import { SPIKES } from './overload.ts';
import { areEnough, type Hits, type Outcome, outcomeOf, type Scenario } from './scenario.ts';
import { TRANSFERS } from './transfers.ts';

const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError', 'QuorumError'];
/** Two workers for each of the four versions. */
const WORKERS = 8;
const CALLERS = 3;
const WORKLOAD = {
  workers: WORKERS,
  callers: CALLERS,
  ttlMs: 1_000,
  waitMs: 15_000,
  holdMs: 20,
  allowedErrors: ALLOWED_ERRORS,
  allowedReleaseErrors: ALLOWED_ERRORS,
};

interface Part extends Pick<TrialPlan, 'subject' | 'names' | 'bySlot' | 'allowedErrors' | 'safetyOnly'> {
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
  {
    what: '6 wallets: old and new transact(), and use() with guard()',
    testbed: { proxiedWorkers: WORKERS },
    planned: { ...PROCESSES, ...CONNECTIONS, loseHolderReplies: 6, reset: 6 },
    ...TRANSFERS,
  },
  {
    what: '2 locks, one of them overloaded',
    testbed: { proxiedWorkers: WORKERS, roundTripMs: 20 },
    planned: SPIKES,
    names: ['gauntlet:hot', 'gauntlet:b'],
    // Released versions collapse under a spike, and take the queue that they share with them.
    safetyOnly: true,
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

/** Each version must get this many leases directly after each other version, or they have not contended. */
const MIN_SUCCESSIONS = 3;

/** The oldest release, one that the seed chooses, and the last. `deployment/` tests every release. */
export function releasesFor(seed: number): ReleasedVersion[] {
  const all = Object.keys(RELEASES) as ReleasedVersion[];
  return [...all.slice(0, 1), seeded(seed).pick(all.slice(1, -1)), ...all.slice(-1)];
}

type Observed = Pick<Result, 'evidence' | 'books'>;

/** For each name, who held it, in order. */
function holdersOf({ evidence, books }: Observed): { readonly version: Version }[][] {
  if (books === undefined) return [...groupBy(evidence.leases, ({ name }) => name).values()];
  const transfers = new Map(evidence.transfers.map((one) => [one.id, one]));
  return WALLETS.map((wallet) =>
    books.entries
      .filter(({ read }) => accountsOf(wallet).some((account) => account in read))
      .flatMap(({ id }) => transfers.get(id) ?? []),
  );
}

function successions(result: Observed, builds: readonly ReleasedBuild[]): Hits[] {
  const versions = [...builds.map(({ version }) => version), WORKING_COPY];
  const pairs = holdersOf(result).flatMap((all) =>
    all.slice(1).map((next, i) => [all[i]?.version, next.version]),
  );
  return versions.flatMap((from) =>
    versions
      .filter((to) => to !== from)
      .map((to) => ({
        fault: `lease passed from ${from} to ${to}`,
        hits: pairs.filter((pair) => pair[0] === from && pair[1] === to).length,
        wanted: MIN_SUCCESSIONS,
      })),
  );
}

async function run(
  { what, testbed, planned, ...subject }: Part,
  builds: readonly ReleasedBuild[],
  seed: number,
): Promise<Outcome> {
  await using servers = await startTestbed(testbed);
  // Workers take the clients in turn, so the reversal gives each version two clients.
  const libraries = [...builds, undefined, undefined, ...builds.toReversed()];
  const libraryOf = (worker: number) => libraries[worker];
  const isEnough = (evidence: Evidence, books: Books | undefined): boolean =>
    areEnough(successions({ evidence, books }, builds));
  const result = await runTrial(
    servers,
    { ...WORKLOAD, ...subject, planned, libraryOf, isEnough, durationMs: 18_000 },
    seed,
  );
  const outcome = outcomeOf({ what, result, planned });
  return { ...outcome, hits: [...outcome.hits, ...successions(result, builds)] };
}

function notRun(notes: readonly string[]): Outcome {
  const hits = [{ fault: 'processes of released versions', hits: 0, wanted: 1 }];
  const none = { acquisitions: 0, violations: [], explained: 0, largestHandOverMs: undefined };
  return { what: 'released versions', hits, ...none, notes };
}

export const versions: Scenario = {
  id: 'versions',
  what: 'three released versions and the working copy in one run, with kills, pauses and disconnects',
  onlyFull: true,
  async run({ seed }) {
    const chosen = releasesFor(seed);
    const missing = chosen.flatMap((version) => whyMissing(RELEASES[version]) ?? []);
    if (missing.length > 0) return [notRun(missing)];
    const releases = await Promise.all(
      chosen.map(async (version) => ({ version, release: await releaseOf(RELEASES[version]) })),
    );
    try {
      const builds = releases.map(({ version, release }) => ({ version, module: release.module }));
      const outcomes: Outcome[] = [];
      for (const part of parts) outcomes.push(await run(part, builds, seed));
      return outcomes;
    } finally {
      for (const { release } of releases) release[Symbol.dispose]();
    }
  },
};
