/**
 * A crowd of callers moves from one semaphore to the next, so each is contended from its first use. Their
 * weights and options differ, their wall clocks are off, and holders are killed and stopped.
 */
import { newerServers, type ServerBinary, startCluster } from '@holdfast/testkit';
import type { Evidence } from '../check/evidence.ts';
import { skewedClocks } from '../harness/skewed-clocks.ts';
import { clusterTestbed, startTestbed, type Testbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { CLIENTS, type ClientKind, clientsFor } from '../topology.ts';
import { areEnough, type Context, contentionIn, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const CALLERS = 64;
const WORKLOAD = {
  subject: { kind: 'semaphore', limit: 7, slots: true, mixed: true },
  names: Array.from({ length: 24 }, (_, i) => `gauntlet:seats:${i}`),
  crowdMs: 250,
  ttlMs: 400,
  waitMs: 30_000,
  longHolds: 0.01,
  // Blocked holders go on writing late if the run has to be extended.
  blocks: 0.001,
} as const;

async function run(
  what: string,
  testbed: Testbed,
  clients: readonly ClientKind[],
  { full, seed }: Context,
): Promise<Outcome> {
  using clocks = await skewedClocks();
  const planned = full ? { killHolder: 14, stopHolder: 21 } : { killHolder: 3, stopHolder: 5 };
  const seenIn = (evidence: Evidence) => contentionIn(evidence, full ? 6_000 : 400);
  const plan = {
    ...WORKLOAD,
    clients,
    workers: clients.length,
    callers: Math.ceil(CALLERS / clients.length),
    env: clocks.env,
    planned,
    durationMs: full ? 25_000 : 5_000,
    isEnough: (evidence: Evidence) => areEnough(seenIn(evidence)),
  };
  const result = await runTrial(testbed, plan, seed);
  const notes = clocks.unavailable ? [`NOT RUN: skewed clocks: ${clocks.unavailable}`] : [];
  const outcome = outcomeOf({ what, result, planned, notes });
  return { ...outcome, hits: [...outcome.hits, ...seenIn(result.evidence)] };
}

async function onOneServer(context: Context, binary?: ServerBinary): Promise<Outcome> {
  await using testbed = await startTestbed(binary && { binary });
  return await run(binary?.label ?? 'one server', testbed, [...CLIENTS, 'node-redis 3'], context);
}

async function inCluster(context: Context): Promise<Outcome> {
  await using testbed = clusterTestbed(await startCluster({ replicasPerMaster: 0 }));
  return await run('Cluster', testbed, clientsFor(testbed.direct, 0), context);
}

export const semaphores: Scenario = {
  id: 'semaphores',
  what: 'crowds of weighted callers with skewed clocks, kills and pauses',
  async run(context) {
    const first = await onOneServer(context);
    if (!context.full) return [first];
    const { servers, missing } = await newerServers();
    const notes = [...first.notes, ...missing.map(({ what, why }) => `NOT RUN: ${what}: ${why}`)];
    const outcomes = [{ ...first, notes }, await inCluster(context)];
    for (const binary of servers) outcomes.push(await onOneServer({ ...context, full: false }, binary));
    return outcomes;
  },
};
