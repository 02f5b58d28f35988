/**
 * Runs locks with known bugs. The checks must detect every one, or they would prove nothing about Holdfast.
 */
import { rmSync } from 'node:fs';
import type { Check } from '../check/violation.ts';
import { startTestbed, type TestbedOptions } from '../harness/testbed.ts';
import { type Result, runTrial, type TrialPlan } from '../harness/trial.ts';
import { derived } from '../random.ts';
import { BLOCKING, lateWrites } from './blocked.ts';
import { type Context, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

interface ControlCase {
  readonly what: string;
  readonly plan: TrialPlan;
  readonly testbed?: TestbedOptions;
  /** How much longer it runs in the full run. Default 1. */
  readonly timesLonger?: number;
  /** The violation that the checks have to find. */
  readonly of: string;
  readonly found: (result: Result) => number;
  readonly wanted: (full: boolean) => number;
}

export const found = (check: Check) => (result: Result) =>
  result.verdict.violations.filter((one) => one.check === check).length;

const control = (name: string, limit = 1) => ({ kind: 'control', control: name, limit }) as const;

const ALL_WAIT = { mix: { wait: 1, try: 0, short: 0, abort: 0 }, isControl: true } as const;
const SHORT_WAIT = { ...ALL_WAIT, waitMs: 2_500, allowedErrors: ['AcquireTimeoutError'] } as const;
/** Errors that a lost connection may cause. They do not count against these locks. */
const CONNECTION_ERRORS = [
  'AcquireTimeoutError',
  'Error',
  'MaxRetriesPerRequestError',
  'ReplyError',
  'AbortError',
];

const cases: readonly ControlCase[] = [
  {
    what: 'released by a blind DEL, holders stopped',
    plan: {
      ...ALL_WAIT,
      subject: control('blindDelete'),
      names: ['a', 'b', 'c'],
      workers: 4,
      durationMs: 5_000,
      ttlMs: 120,
      planned: { stopHolder: 10 },
    },
    of: 'two holders (C1)',
    found: found('C1'),
    wanted: () => 1,
  },
  {
    what: 'a correct lock without a fencing check, event loop blocked',
    plan: { ...BLOCKING, workers: 6, durationMs: 5_000, fenced: false },
    timesLonger: 4,
    of: 'late writes accepted (C2)',
    found: (result) => lateWrites(result, true),
    wanted: (full) => (full ? 100 : 15),
  },
  {
    what: 'SETNX, then EXPIRE, killed in between',
    plan: {
      ...SHORT_WAIT,
      subject: control('setnxExpire'),
      names: ['a', 'b'],
      workers: 3,
      durationMs: 3_000,
    },
    of: 'a lock that never expires (C6)',
    found: found('C6'),
    wanted: () => 1,
  },
  {
    what: 'a semaphore that uses client clocks, skewed by a ttl',
    plan: {
      ...ALL_WAIT,
      subject: control('clientClockSemaphore', 2),
      names: ['a', 'b'],
      workers: 6,
      callers: 1,
      durationMs: 2_500,
      holdMs: 40,
    },
    of: 'limit exceeded (C1)',
    found: found('C1'),
    wanted: () => 1,
  },
  {
    what: 'waiters that never poll, holders killed',
    plan: {
      ...SHORT_WAIT,
      subject: control('messageOnly'),
      names: ['a'],
      workers: 2,
      durationMs: 4_000,
      planned: { killHolder: 2 },
      allowedErrors: CONNECTION_ERRORS,
      allowedReleaseErrors: CONNECTION_ERRORS,
    },
    of: 'waiting for a free lock (C6)',
    found: found('C6'),
    wanted: () => 1,
  },
  {
    what: 'a counter as fencing token, the server restarted without its data',
    plan: {
      ...ALL_WAIT,
      subject: control('counterFence'),
      names: ['a', 'b'],
      workers: 3,
      durationMs: 4_000,
      // Three restarts, so that at least one of them has leases before it and after it, whatever their random
      // times are.
      planned: { restartWithoutData: 3 },
      allowedErrors: CONNECTION_ERRORS,
      allowedReleaseErrors: CONNECTION_ERRORS,
    },
    of: 'decreasing tokens (C3)',
    found: found('C3'),
    wanted: () => 1,
  },
  {
    what: 'a lock over three nodes that settles for one vote',
    plan: {
      ...ALL_WAIT,
      subject: control('oneVote'),
      names: ['a'],
      workers: 4,
      durationMs: 3_000,
      ttlMs: 5_000,
      longHolds: 0,
    },
    testbed: { nodes: 3 },
    of: 'two holders (C1)',
    found: found('C1'),
    wanted: () => 1,
  },
];

/** How many of them run at the same time. Their speed does not matter. */
const CONCURRENCY = 6;
/** Attempts to detect a control's bug. A very early or late fault may affect nobody. */
const ATTEMPTS = 5;

export async function runControl(one: ControlCase, { full, seed }: Context): Promise<Outcome> {
  const wanted = one.wanted(full);
  const outcomes: Outcome[] = [];
  let hits = 0;
  for (let attempt = 0; attempt < ATTEMPTS && hits < wanted; attempt++) {
    const result = await runOnce(one, full, attempt === 0 ? seed : derived(seed, attempt));
    outcomes.push(outcomeOf({ what: one.what, result }));
    hits += one.found(result);
  }
  return {
    what: one.what,
    hits: [{ fault: one.of, hits, wanted }],
    acquisitions: outcomes.reduce((sum, { acquisitions }) => sum + acquisitions, 0),
    violations: [],
    explained: 0,
    largestHandOverMs: longest(outcomes),
    notes: outcomes.length > 1 ? [`took ${outcomes.length} attempts`] : [],
  };
}

async function runOnce(
  { plan, testbed, timesLonger = 1 }: ControlCase,
  full: boolean,
  seed: number,
): Promise<Result> {
  await using servers = await startTestbed(testbed);
  const durationMs = plan.durationMs * (full ? timesLonger : 1);
  const result = await runTrial(servers, { ...plan, durationMs }, seed);
  rmSync(result.folder, { recursive: true, force: true });
  return result;
}

function longest(outcomes: readonly Outcome[]): number | undefined {
  const all = outcomes.flatMap(({ largestHandOverMs = [] }) => largestHandOverMs);
  return all.length > 0 ? Math.max(...all) : undefined;
}

export const controls: Scenario = {
  id: 'controls',
  what: 'broken locks that the checks must detect',
  async run(context) {
    const outcomes: Outcome[] = [];
    for (let i = 0; i < cases.length; i += CONCURRENCY) {
      const some = cases.slice(i, i + CONCURRENCY);
      outcomes.push(...(await Promise.all(some.map((one) => runControl(one, context)))));
    }
    return outcomes;
  },
};
