/**
 * Runs in which the server is killed and restarted. With its data, no lease may be lost; without it, tokens
 * still have to increase.
 */

import type { FaultName } from '../faults/index.ts';
import { startTestbed, type TestbedOptions } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

/** The errors that calls may reject with. A server that is loading its data refuses commands. */
const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError', 'ServerRefusedError'];
const WORKLOAD = { workers: 5, callers: 4, ttlMs: 400, allowedErrors: ALLOWED_ERRORS } as const;

/** For this long after a restart, a release waits for queue entries whose process is gone. */
const RESTART_GRACE_MS = 5_000;

interface Part extends Pick<TrialPlan, 'isEnough'> {
  readonly what: string;
  readonly testbed: TestbedOptions;
  readonly planned: Readonly<Partial<Record<FaultName, number>>>;
  readonly durationMs: number;
  readonly wanted?: Readonly<Record<string, number>>;
}

const parts: readonly Part[] = [
  {
    what: 'one server, appendfsync always',
    testbed: { appendonly: true },
    planned: { restartWithData: 22 },
    wanted: { restartWithData: 20 },
    durationMs: 18_000,
  },
  {
    what: 'one server without persistence',
    testbed: {},
    planned: { restartWithoutData: 20, flushAll: 10 },
    durationMs: 15_000,
  },
  {
    what: 'one server, an older state restored',
    testbed: { appendonly: true },
    planned: { restoreOlder: 6 },
    wanted: { restoreOlder: 5 },
    durationMs: 8_000,
    // The restored queues name workers that no longer wait. If those exited now, that would be a second fault.
    isEnough: ({ leases, injections }) =>
      leases.some(({ from }) => injections.every(({ to }) => from > to + RESTART_GRACE_MS)),
  },
];

async function run(
  { what, testbed, planned, wanted = {}, ...duration }: Part,
  seed: number,
): Promise<Outcome> {
  await using servers = await startTestbed(testbed);
  const plan: TrialPlan = { ...WORKLOAD, planned, ...duration };
  return outcomeOf({ what, result: await runTrial(servers, plan, seed), planned, wanted });
}

export const restarts: Scenario = {
  id: 'restarts',
  what: 'server restarted with its data, without it, or from an older copy; FLUSHALL',
  onlyFull: true,
  async run({ seed }) {
    const outcomes: Outcome[] = [];
    for (const part of parts) outcomes.push(await run(part, seed));
    return outcomes;
  },
};
