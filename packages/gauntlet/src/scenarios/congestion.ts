/**
 * An outage meets a steady load of 60 % of a server's capacity, and the work has to recover (C17). The control
 * is version 1.9.0, whose retries and undos keep the server saturated after the outage has ended.
 */
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  RELEASES,
  type RedisProcess,
  releaseOf,
  startReplica,
  startServer,
  whyMissing,
} from '@holdfast/testkit';
import { Holdfast } from 'holdfast';
import type { ReleasedBuild } from '../builds.ts';
import type { Evidence } from '../check/evidence.ts';
import type { Interval } from '../check/intervals.ts';
import {
  formatWork,
  isNormal,
  OBSERVED_MS,
  RECOVERY_MS,
  recovery,
  workAfter,
  workIn,
} from '../check/recovery.ts';
import type { Fault } from '../faults/fault.ts';
import { Bottleneck } from '../harness/bottleneck.ts';
import { type Testbed, topologyAt } from '../harness/testbed.ts';
import { type Result, runTrial, type TrialPlan } from '../harness/trial.ts';
import { connectTo } from '../worker/connect.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

/** In orders per second. It is low, so that the bottleneck sets the pace even on a busy machine. */
const CAPACITY = 100;
const LOAD = 0.6;
const CLIENTS = ['ioredis 6', 'node-redis 6'] as const;
/** Longer than `waitMs`, so that callers give up during the outage. */
const OUTAGE_MS = [12_000, 15_000] as const;
const CONTROL = '1.9.0';

/** The timeouts are the library's defaults. */
const PLAN = {
  subject: { kind: 'orders', perSecond: (LOAD * CAPACITY) / CLIENTS.length },
  workers: CLIENTS.length,
  clients: CLIENTS,
  callers: 1,
  names: [],
  ttlMs: 10_000,
  waitMs: 10_000,
  holdMs: 20,
  warmUpMs: 5_000,
  durationMs: 1_000,
  allowedErrors: ['ConnectionError', 'AcquireTimeoutError', 'LeaseLostError'],
  checks: recovery,
} satisfies TrialPlan;

interface Service {
  readonly bottleneck: Bottleneck;
  readonly primary: RedisProcess;
  readonly replica: RedisProcess;
}

interface Outage {
  readonly what: string;
  inject(service: Service, forMs: number): Promise<void>;
}

const STALL: Outage = { what: 'a stall', inject: ({ bottleneck }, forMs) => bottleneck.stall(forMs) };

const LOST_CONNECTION: Outage = {
  what: 'a lost connection',
  async inject({ bottleneck }, forMs) {
    bottleneck.close();
    await sleep(forMs);
    await bottleneck.open();
  },
};

/** As in a hosted service: the primary falls silent, and later its address leads to the promoted replica. */
const FAILOVER: Outage = {
  what: 'a failover',
  async inject({ bottleneck, primary, replica }, forMs) {
    primary.stop();
    await sleep(forMs);
    await replica.command('REPLICAOF', 'NO', 'ONE');
    bottleneck.close();
    await primary.kill9();
    bottleneck.targetPort = replica.port;
    await bottleneck.open();
  },
};

const OUTAGES = [STALL, LOST_CONNECTION, FAILOVER];

function faultOf({ what, inject }: Outage, service: Service): Fault {
  return {
    what,
    graceMs: () => RECOVERY_MS,
    // The load continues until the last order that counts has been served or has given up.
    quietMs: RECOVERY_MS + OBSERVED_MS + PLAN.waitMs,
    async inject(_, random) {
      await inject(service, random.between(...OUTAGE_MS));
      return {};
    },
  };
}

/** Measures what a free lock costs. It takes the cheapest of several, since the first ones load scripts. */
async function unitsPerOrder(bottleneck: Bottleneck): Promise<number> {
  const { client, end } = await connectTo(topologyAt([bottleneck]), 'ioredis 6');
  const holdfast = new Holdfast(client);
  const costs: number[] = [];
  try {
    for (let i = 0; i < 5; i++) {
      const before = bottleneck.servedUnits;
      await holdfast.lock(`sample:${i}`).use(() => {});
      costs.push(bottleneck.servedUnits - before);
    }
    return Math.min(...costs);
  } finally {
    await holdfast.close();
    await end();
  }
}

async function run(outage: Outage, seed: number, library?: ReleasedBuild): Promise<Outcome> {
  await using primary = await startServer();
  await using replica = await startReplica(primary);
  using bottleneck = await Bottleneck.start(primary.port);
  bottleneck.unitsPerSecond = CAPACITY * (await unitsPerOrder(bottleneck));
  const topology = topologyAt([bottleneck]);
  const testbed: Testbed = {
    servers: [primary, replica],
    proxies: [],
    direct: topology,
    topologyOf: () => topology,
    async [Symbol.asyncDispose]() {},
  };
  const plan: TrialPlan = {
    ...PLAN,
    customFaults: { outage: faultOf(outage, { bottleneck, primary, replica }) },
    customPlanned: { outage: 1 },
    libraryOf: () => library,
    isControl: library !== undefined,
  };
  return outcomeAfter(outage, await runTrial(testbed, plan, seed));
}

/** C17 excuses no stall, since a collapse can cause them. They help to recognise a starved machine. */
function noteOn(evidence: Evidence, outage: Interval): string {
  const stallsMs = evidence.gaps.filter(({ to }) => to > outage.from).map(({ from, to }) => to - from);
  const work = formatWork(workAfter(evidence, outage));
  return `afterwards, ${work}; the workers stalled for up to ${Math.max(0, ...stallsMs).toFixed(0)} ms`;
}

/** An outage counts only if the load was served during the warm-up, so that it is what causes a collapse. */
function outcomeAfter({ what }: Outage, result: Result): Outcome {
  const { evidence } = result;
  const outages = evidence.injections.filter(({ from }) =>
    isNormal(workIn(evidence, { from: 0, to: from - PLAN.warmUpMs / 2 })),
  );
  const notes = evidence.injections.map((outage) => noteOn(evidence, outage));
  return {
    ...outcomeOf({ what, result, notes }),
    hits: [{ fault: 'outage of a server that kept up', hits: outages.length, wanted: 1 }],
    acquisitions: evidence.writes.length,
  };
}

async function control(outage: Outage, seed: number, module: string): Promise<Outcome> {
  const { folder, violations, hits, ...outcome } = await run(outage, seed, { version: CONTROL, module });
  if (folder !== undefined) rmSync(folder, { recursive: true });
  const collapses = violations.filter(({ check }) => check === 'C17').length;
  return {
    ...outcome,
    what: `control: ${outage.what} with version ${CONTROL}`,
    hits: [...hits, { fault: 'a collapse (C17)', hits: collapses, wanted: 1 }],
    violations: [],
  };
}

export const congestion: Scenario = {
  id: 'congestion',
  what: "a stall, a lost connection and a failover at 60 % of a server's capacity: the work recovers",
  onlyFull: true,
  async run({ seed }) {
    const outcomes = await Promise.all(OUTAGES.map((outage) => run(outage, seed)));
    const missing = whyMissing(RELEASES[CONTROL]);
    if (missing !== undefined)
      return outcomes.map((one) => ({ ...one, notes: [...one.notes, `control NOT RUN: ${missing}`] }));
    using old = await releaseOf(RELEASES[CONTROL]);
    return [...outcomes, ...(await Promise.all(OUTAGES.map((outage) => control(outage, seed, old.module))))];
  },
};
