/**
 * The runbook for a quorum, "restart one node, and wait for two TTLs", at the default ttl. Every name is
 * contended, and most holds span a restart.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisProcess } from '@holdfast/testkit';
import type { Evidence } from '../check/evidence.ts';
import { failedCalls } from '../check/failed-calls.ts';
import { lostLeases, tooManyLost } from '../check/lost-leases.ts';
import type { Violation } from '../check/violation.ts';
import type { Fault } from '../faults/fault.ts';
import { restartWithData } from '../faults/restarts.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const TTL_MS = 10_000;
const NAMES = 40;
const RESTARTS = { 'nodes restarted in turn': 6 };

/** A majority is always up, so only a stall excuses an acquire that fails. */
const failedAcquires = (evidence: Evidence): Violation[] =>
  failedCalls({ ...evidence, leases: [], injections: [] });

const WORKLOAD = {
  names: Array.from({ length: NAMES }, (_, i) => `gauntlet:${i}`),
  callers: NAMES,
  pinned: true,
  mix: { wait: 4, try: 1 },
  ttlMs: TTL_MS,
  // Longer than the run.
  waitMs: 600_000,
  holdMs: 8 * TTL_MS,
  longHolds: 0,
  stopsEarly: true,
  allowedErrors: ['QuorumError'],
  allowedReleaseErrors: ['QuorumError'],
  // The restarts are due in this time, and then wait for each other.
  durationMs: 2 * TTL_MS,
  customPlanned: RESTARTS,
  checks: (evidence: Evidence) => [...tooManyLost(evidence), ...failedAcquires(evidence)],
} as const;

/** Each name has two waiters. */
const SUBJECTS = {
  locks: { workers: 3 },
  semaphores: {
    workers: 4,
    subject: { kind: 'semaphore', limit: 2, slots: true, weights: [1] },
    bySlot: true,
  },
} satisfies Record<string, Partial<TrialPlan>>;

function restartInTurn(): Fault {
  let turn = 0;
  return {
    ...restartWithData,
    quietMs: 2 * TTL_MS,
    async inject({ servers }, random) {
      const server = servers[turn++ % servers.length] as RedisProcess;
      await server.kill9();
      await sleep(random.between(0, 1.5 * TTL_MS));
      await server.start();
      return {};
    },
  };
}

async function run(subject: keyof typeof SUBJECTS, nodes: number, seed: number): Promise<Outcome> {
  await using testbed = await startTestbed({ nodes, appendonly: true, lines: ['appendfsync no'] });
  const customFaults = { 'nodes restarted in turn': restartInTurn() };
  const result = await runTrial(testbed, { ...WORKLOAD, ...SUBJECTS[subject], customFaults }, seed);
  const notes = [`${lostLeases(result.evidence).length} leases lost`];
  return outcomeOf({ what: `${NAMES} ${subject} over ${nodes} nodes`, result, wanted: RESTARTS, notes });
}

export const rollingRestart: Scenario = {
  id: 'rolling-restart',
  what: 'the nodes of a quorum restart in turn, two ttls apart',
  onlyFull: true,
  // The workers mostly sleep, so the runs can share the machine.
  run: ({ seed }) =>
    Promise.all([3, 5].flatMap((nodes) => [run('locks', nodes, seed), run('semaphores', nodes, seed)])),
};
