/**
 * The callers of two semaphores pass different limits, some of them leave the queue, and an operator sets and
 * removes a limit (C20). The control is 2.0, which serves everybody by the latest caller's limit.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { CONTROLS, type Override, releaseOf, startCluster, whyMissing } from '@holdfast/testkit';
import { Holdfast } from 'holdfast';
import { ceiling, passes } from '../check/ceiling.ts';
import type { Evidence } from '../check/evidence.ts';
import type { Fault } from '../faults/fault.ts';
import { clusterTestbed, startTestbed, type Testbed } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import type { Topology } from '../topology.ts';
import { connectTo } from '../worker/connect.ts';
import { areEnough, type Context, type Hits, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

/** The highest limit is the subject's, so that C1 applies too. No operator's limit is below a weight. */
export const MIXED_LIMITS = {
  subject: { kind: 'semaphore', limit: 6, limits: [2, 2, 3, 6], weights: [1, 1, 2], slots: true },
  names: ['gauntlet:seats:a', 'gauntlet:seats:b'],
} as const;
const OPERATOR_LIMITS = [2, 3, 5];

const WORKLOAD = {
  ...MIXED_LIMITS,
  workers: 4,
  callers: 5,
  ttlMs: 1_000,
  waitMs: 30_000,
  holdMs: 30,
  longHolds: 0,
} satisfies Partial<TrialPlan>;

const OVERRIDE = "an operator's limit, and its removal";

/** Adds its calls to `overrides`. */
function operator(topology: Topology, overrides: Override[]): Fault {
  const sharedMs = () => Number(process.hrtime.bigint()) / 1e6;
  return {
    what: OVERRIDE,
    graceMs: () => 0,
    exclusive: true,
    isTolerated: true,
    quietMs: 400,
    async inject({ names }, random) {
      const { client, end } = await connectTo(topology, 'ioredis 6');
      const holdfast = new Holdfast(client, { prefix: false });
      const semaphores = names.map((name) => holdfast.semaphore(name));
      const override = async (limit?: number) => {
        const one = { limit, from: sharedMs(), to: Infinity };
        overrides.push(one);
        await Promise.all(semaphores.map((each) => (limit ? each.setLimit(limit) : each.removeLimit())));
        one.to = sharedMs();
      };
      try {
        await override(random.pick(OPERATOR_LIMITS));
        await sleep(random.between(200, 600));
        await override();
      } finally {
        await holdfast.close();
        await end();
      }
      return {};
    },
  };
}

const passesIn = (evidence: Evidence): Hits[] => [
  { fault: 'waiters with a lower limit passed', hits: passes(evidence).length, wanted: 10 },
];

async function run(what: string, testbed: Testbed, { full, seed }: Context): Promise<Outcome> {
  const isQuorum = testbed.direct.kind === 'quorum';
  const overrides: Override[] = [];
  const planned = full ? { killHolder: 4, killWaiter: 3, stopHolder: 4 } : { killWaiter: 1, stopHolder: 1 };
  const customPlanned = { [OVERRIDE]: full ? 8 : 3 };
  const plan = {
    ...WORKLOAD,
    // Over a quorum, permits always have slots.
    subject: isQuorum ? WORKLOAD.subject : ({ ...WORKLOAD.subject, mixed: true } as const),
    bySlot: isQuorum || undefined,
    planned,
    customPlanned,
    customFaults: { [OVERRIDE]: operator(testbed.direct, overrides) },
    allowedErrors: ['ConnectionError', 'QuorumError'],
    allowedReleaseErrors: ['ConnectionError', 'QuorumError'],
    durationMs: full ? 15_000 : 5_000,
    checks: (evidence: Evidence) => ceiling(evidence, overrides),
    isEnough: (evidence: Evidence) => areEnough(passesIn(evidence)),
  } as const;
  const result = await runTrial(testbed, plan, seed);
  const outcome = outcomeOf({ what, result, planned: { ...planned, ...customPlanned } });
  return { ...outcome, hits: [...outcome.hits, ...passesIn(result.evidence)] };
}

/** It has to pass all other checks. */
async function control({ seed }: Context): Promise<Outcome> {
  using old = await releaseOf(CONTROLS['2.0.0']);
  await using testbed = await startTestbed();
  const libraryOf = () => ({ version: '2.0.0', module: old.module });
  const isEnough = (evidence: Evidence) => ceiling(evidence).length > 0;
  const result = await runTrial(testbed, { ...WORKLOAD, libraryOf, isEnough, durationMs: 3_000 }, seed);
  const hits = [{ fault: 'breaches (C20)', hits: ceiling(result.evidence).length, wanted: 1 }];
  return { ...outcomeOf({ what: 'control: 2.0.0', result }), hits };
}

const TESTBEDS: Readonly<Record<string, () => Promise<Testbed>>> = {
  'one server': () => startTestbed(),
  'three nodes': () => startTestbed({ nodes: 3 }),
  Cluster: async () => clusterTestbed(await startCluster({ replicasPerMaster: 0 })),
};

export const limits: Scenario = {
  id: 'limits',
  what: 'callers with different limits and an operator, with kills and pauses',
  async run(context) {
    const outcomes: Outcome[] = [];
    for (const [what, start] of Object.entries(TESTBEDS).slice(0, context.full ? undefined : 1)) {
      await using testbed = await start();
      outcomes.push(await run(what, testbed, context));
    }
    if (!context.full) return outcomes;
    const missing = whyMissing(CONTROLS['2.0.0']);
    if (missing === undefined) return [...outcomes, await control(context)];
    return outcomes.map((one) => ({ ...one, notes: [...one.notes, `control NOT RUN: ${missing}`] }));
  },
};
