/**
 * Three processes campaign with `lead()` while the leader is killed or paused, or the servers are
 * unreachable.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ELECTION_MS } from '../check/leadership.ts';
import { defaultCooldownMs } from '../cooldown.ts';
import { type Fault, oneTtlPlusReconnect } from '../faults/fault.ts';
import { faults } from '../faults/index.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { type Context, type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const WORKERS = 3;
const TTL_MS = 2_000;

const outage: Fault = {
  what: 'outage',
  graceMs: oneTtlPlusReconnect,
  async inject({ proxies, ttlMs }, random) {
    for (const proxy of proxies.flat()) {
      await proxy.refuse();
      proxy.cut();
    }
    await sleep(ttlMs * random.between(1.1, 2));
    for (const proxy of proxies.flat()) await proxy.refuse(false);
    return {};
  },
};

async function run(nodes: number, { full, seed }: Context): Promise<Outcome> {
  await using testbed = await startTestbed({ nodes, proxiedWorkers: WORKERS });
  const { killHolder, stopHolder, stopServer } = faults;
  const chosen = Object.entries({ killHolder, stopHolder, outage, ...(full && { stopServer }) });
  const planned = Object.fromEntries(chosen.map(([name]) => [name, full ? 3 : 1]));
  // One fault at a time, each followed by enough quiet to check its deadline.
  const spacing = {
    exclusive: true,
    quietMs: TTL_MS + defaultCooldownMs(TTL_MS) + ELECTION_MS + 1_000,
  } as const;
  const plan = {
    subject: { kind: 'leader' },
    names: ['gauntlet:leader'],
    workers: WORKERS,
    callers: 1,
    ttlMs: TTL_MS,
    durationMs: 5_000,
    customFaults: Object.fromEntries(chosen.map(([name, fault]) => [name, { ...fault, ...spacing }])),
    customPlanned: planned,
  } as const;
  const result = await runTrial(testbed, plan, seed);
  const outcome = outcomeOf({ what: nodes === 1 ? 'one server' : 'quorum', result, planned });
  return { ...outcome, acquisitions: result.evidence.terms.length };
}

export const leader: Scenario = {
  id: 'leader',
  what: 'leader election under kills, pauses and outages',
  run: (context) => Promise.all((context.full ? [1, 3] : [1]).map((nodes) => run(nodes, context))),
};
