/** Runs in which the server keeps running, but loses its connections or scripts, or the network fails. */

import type { FaultName } from '../faults/index.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

type Planned = Readonly<Partial<Record<FaultName, number>>>;

/** Without a reply the outcome is unknown, so the call must reject with one of these. */
const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError'];

async function cut(full: boolean, seed: number): Promise<Outcome> {
  await using testbed = await startTestbed();
  const planned: Planned = full
    ? {
        killConnections: 20,
        killSubscriptions: 20,
        pauseClients: 16,
        flushScripts: 50,
        noMessages: 3,
        loseQueues: 20,
      }
    : {
        killConnections: 4,
        killSubscriptions: 5,
        pauseClients: 4,
        flushScripts: 12,
        noMessages: 1,
        loseQueues: 4,
      };
  const plan = {
    workers: 5,
    callers: 4,
    durationMs: full ? 14_000 : 5_000,
    planned,
    allowedErrors: ALLOWED_ERRORS,
  };
  return outcomeOf({ what: '8 locks', result: await runTrial(testbed, plan, seed), planned });
}

async function network(full: boolean, seed: number): Promise<Outcome> {
  await using testbed = await startTestbed({ proxiedWorkers: 5 });
  const planned: Planned = full
    ? { loseReplies: 40, halfOpen: 10, delay: 10, reset: 30, stopServer: 20 }
    : { loseReplies: 8, reset: 5, delay: 2 };
  const plan = {
    workers: 5,
    callers: 4,
    durationMs: full ? 16_000 : 5_000,
    planned,
    allowedErrors: ALLOWED_ERRORS,
  };
  return outcomeOf({
    what: '8 locks, one proxy per process',
    result: await runTrial(testbed, plan, seed),
    planned,
  });
}

export const connections: Scenario = {
  id: 'connections',
  what: 'connections killed, clients paused, scripts flushed, messages refused, queues and replies lost, delays, resets',
  async run({ full, seed }) {
    return [await cut(full, seed), await network(full, seed)];
  },
};
