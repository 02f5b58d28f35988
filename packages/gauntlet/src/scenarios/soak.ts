/**
 * The same processes live through maintenance and crashes, with the default ttl and wait, while their callers
 * move through thousands of names.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster, startSentinel } from '@holdfast/testkit';
import type { Evidence } from '../check/evidence.ts';
import { failedReleasesWithMajority } from '../check/failed-calls.ts';
import type { Fault } from '../faults/fault.ts';
import { excessOf, type Footprint } from '../harness/footprint.ts';
import { clusterTestbed, sentinelTestbed, startTestbed, type Testbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { clusterFaults } from './cluster.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';
import { sentinelFaults } from './sentinel.ts';

const DOWN = ['ConnectionError', 'ServerRefusedError'];
const MIN_NAMES = 2_000;
const namesIn = ({ leases }: Evidence): number => new Set(leases.map(({ name }) => name)).size;

const WORKLOAD = {
  workers: 2,
  clients: ['ioredis 6', 'node-redis 6'],
  names: Array.from({ length: 4_000 }, (_, i) => `gauntlet:${i}`),
  crowdMs: 25,
  durationMs: 100_000,
  ttlMs: 10_000,
  waitMs: 17_000,
  mix: { wait: 9, try: 1 },
  // The other callers would all time out behind a long hold.
  longHolds: 0,
  isEnough: (evidence: Evidence) => namesIn(evidence) >= MIN_NAMES,
  measuresFootprint: true,
} as const;

const ALLOWED: Footprint = {
  // The names of the last ten seconds.
  subscriptions: 10_000 / WORKLOAD.crowdMs,
  connections: 10,
  'new connections a second': 10,
  'MB of heap growth': 15,
};

/** What limits.md allows for finished waits. On other topologies, they fit into `ALLOWED`. */
const QUORUM_WAITS = { max: 10_000, bytes: 3_000 };

function allowedOverQuorum({ leases }: Evidence): Footprint {
  const waits = Math.min(QUORUM_WAITS.max, leases.length / WORKLOAD.workers);
  const extraMb = Math.floor((waits * QUORUM_WAITS.bytes) / 1e6);
  return { ...ALLOWED, 'MB of heap growth': ALLOWED['MB of heap growth'] + extraMb };
}

const NODE_DOWN_MS = 40_000;

/** One node of three, which excuses only the failed release of a lease that it may have granted. */
function nodeDown(how: 'killed' | 'stopped'): Fault {
  return {
    what: `quorum node ${how} for ${NODE_DOWN_MS / 1_000} s`,
    graceMs: () => 3_000,
    exclusive: true,
    // Until the clients have reconnected, and the leases of the other two nodes have been renewed on it.
    quietMs: WORKLOAD.ttlMs,
    async inject({ servers }, random) {
      const server = random.pick(servers);
      await (how === 'killed' ? server.kill9() : server.stop());
      await sleep(NODE_DOWN_MS);
      await (how === 'killed' ? server.start() : server.cont());
      return {};
    },
  };
}

async function run(what: string, started: Testbed, faults: readonly Fault[], seed: number): Promise<Outcome> {
  await using testbed = started;
  const isQuorum = testbed.direct.kind === 'quorum';
  const errors = isQuorum ? [] : DOWN;
  const wanted = Object.fromEntries(faults.map((fault) => [fault.what, 1]));
  const plan = {
    ...WORKLOAD,
    allowedErrors: errors.length > 0 ? [...errors, 'AcquireTimeoutError'] : [],
    allowedReleaseErrors: isQuorum ? ['QuorumError'] : errors,
    ...(isQuorum && { checks: failedReleasesWithMajority }),
    customFaults: Object.fromEntries(faults.map((fault) => [fault.what, fault])),
    customPlanned: wanted,
  };
  const result = await runTrial(testbed, plan, seed);
  const peak = result.footprint as Footprint;
  const allowed = isQuorum ? allowedOverQuorum(result.evidence) : ALLOWED;
  const notes = Object.entries(peak).map(([unit, value]) => `${value} ${unit}`);
  const outcome = outcomeOf({ what, result, wanted, notes });
  return {
    ...outcome,
    hits: [...outcome.hits, { fault: 'names', hits: namesIn(result.evidence), wanted: MIN_NAMES }],
    violations: [...outcome.violations, ...excessOf(peak, allowed)],
  };
}

export const soak: Scenario = {
  id: 'soak',
  what: 'long-lived processes and thousands of names: a Cluster, Sentinel and a quorum',
  onlyFull: true,
  async run({ seed }) {
    const cluster = await startCluster({ nodeTimeoutMs: 3_000, requireFullCoverage: false });
    const outcomes = [await run('Cluster', clusterTestbed(cluster), clusterFaults(cluster), seed)];
    const group = await startSentinel({ downAfterMs: 3_000 });
    outcomes.push(await run('Sentinel', sentinelTestbed(group), sentinelFaults(group), seed));
    const nodes = await startTestbed({ nodes: 3 });
    return [...outcomes, await run('quorum', nodes, [nodeDown('killed'), nodeDown('stopped')], seed)];
  },
};
