/** Rolling deployments: processes drain and exit while they hold locks and wait for others. */
import { startTestbed } from '../harness/testbed.ts';
import { runTrial, type TrialPlan } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const WORKLOAD = {
  workers: 6,
  names: ['gauntlet:a', 'gauntlet:b', 'gauntlet:c'],
  holdMs: 30,
  waitMs: 30_000,
  durationMs: 8_000,
};

const PARTS: Readonly<Record<string, Partial<TrialPlan>>> = {
  // With this ttl, C6 notices a lease or a place in the queue that a process leaves behind.
  '3 locks': { ttlMs: 5_000, longHolds: 0, planned: { redeployHolder: 10 } },
  '3 locks whose leases are adopted': {
    subject: { kind: 'adopted' },
    mix: { wait: 1 },
    planned: { redeployHolder: 4, killHolder: 3, stopHolder: 6 },
    // The lease of a stopped process expires before it is detached or adopted.
    allowedErrors: ['LeaseLostError', 'NotAdoptedError'],
  },
};

export const deployments: Scenario = {
  id: 'deployments',
  what: 'graceful shutdowns under load, and leases that are detached and adopted',
  onlyFull: true,
  async run({ seed }) {
    const outcomes: Outcome[] = [];
    for (const [what, part] of Object.entries(PARTS)) {
      await using testbed = await startTestbed();
      const result = await runTrial(testbed, { ...WORKLOAD, ...part }, seed);
      outcomes.push(outcomeOf({ what, result, planned: { ...part.planned } }));
    }
    return outcomes;
  },
};
