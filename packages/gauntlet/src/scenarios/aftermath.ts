/**
 * Outages that outlast `waitMs`, on busy locks with a long ttl. The other scenarios excuse a whole ttl after a
 * fault, so they cannot notice a lock that waits for a caller that has left. These outages lose no replies,
 * because a lease whose grant was lost may last until it expires.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, type RedisProcess } from '@holdfast/testkit';
import { abandonedEntries, type QueuedEntry } from '../check/abandoned-entries.ts';
import type { Evidence } from '../check/evidence.ts';
import type { Fault, FaultTargets } from '../faults/fault.ts';
import { QueueLog } from '../harness/queue-log.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { CLIENTS } from '../topology.ts';
import { type Hits, outcomeOf, type Scenario } from './scenario.ts';

const OUTAGE_MS = 4_000;
const RECONNECT_MS = 250;
/** The longest pause between two retries of a release. */
const RETRY_PAUSE_MS = 10_000;
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'].map((letter) => `gauntlet:${letter}`);
const ERRORS = ['AcquireTimeoutError', 'ConnectionError', 'ServerRefusedError'];

/** Some holders release during an outage, and others keep their lock until well after it. */
const PLAN = {
  workers: CLIENTS.length,
  names: NAMES,
  callers: NAMES.length,
  pinned: true,
  ttlMs: 30_000,
  waitMs: 2_000,
  holdMs: 12_000,
  longHolds: 0,
  stopsEarly: true,
  mix: { wait: 1 },
  // Below `waitMs`: a hold can outlast a wait, and C9 accepts a timeout only if an outage overlaps its call.
  warmUpMs: 1_000,
  durationMs: 1_000,
  allowedErrors: ERRORS,
  allowedReleaseErrors: ERRORS,
};

function outage(what: string, begin: (targets: FaultTargets) => Promise<() => Promise<unknown>>): Fault {
  return {
    what,
    // A release is retried until its lease expires, so the pause is shorter than the ttl.
    graceMs: (ttlMs) => Math.min(ttlMs, RETRY_PAUSE_MS) + RECONNECT_MS,
    exclusive: true,
    // Long enough to see a lock that is still blocked after the grace period.
    quietMs: RETRY_PAUSE_MS + 1_500,
    async inject(targets) {
      const end = await begin(targets);
      await sleep(OUTAGE_MS);
      await end();
      return {};
    },
  };
}

const serverOf = ({ servers }: FaultTargets) => servers[0] as RedisProcess;

const OUTAGES = {
  noReplicas: outage('NOREPLICAS for 4 s', async (targets) => {
    const needs = (replicas: string) =>
      serverOf(targets).command('CONFIG', 'SET', 'min-replicas-to-write', replicas);
    await needs('1');
    return () => needs('0');
  }),
  fullDisk: outage('MISCONF for 4 s', async (targets) => {
    const server = serverOf(targets);
    // A folder in the place of the snapshot makes saving fail.
    const snapshot = join(server.dir, 'dump.rdb');
    mkdirSync(snapshot);
    await server.command('CONFIG', 'SET', 'save', '3600 1');
    await server.command('BGSAVE');
    await eventually(async () => String(await server.command('INFO')).includes('rdb_last_bgsave_status:err'));
    return async () => {
      await server.command('CONFIG', 'SET', 'save', '');
      rmSync(snapshot, { recursive: true });
    };
  }),
  lostCommands: outage('commands dropped for 4 s, then a reconnect', async ({ proxies }) => {
    for (const proxy of proxies.flat()) proxy.silence('up', 'drop');
    return async () => {
      for (const proxy of proxies.flat()) {
        proxy.heal();
        proxy.cut();
      }
    };
  }),
};

/**
 * An outage proves something only if callers were queued when it began. Nobody can join during it, so that is
 * true of every entry that the log has seen then, even if it had missed the entry before.
 */
function hitsOf(entries: readonly QueuedEntry[], { injections }: Evidence): Hits[] {
  return Object.entries(OUTAGES).map(([name, { what }]) => {
    const outages = injections.filter(({ fault }) => fault === name);
    const queued = entries.filter((entry) =>
      outages.some(({ from }) => entry.from < from + OUTAGE_MS && from < entry.to),
    );
    return { fault: `waiters hit by ${what}`, hits: queued.length, wanted: NAMES.length };
  });
}

export const aftermath: Scenario = {
  id: 'aftermath',
  what: 'outages that outlast waitMs, on busy locks with a ttl of 30 s: no lock waits for a caller that has left',
  async run({ seed }) {
    await using testbed = await startTestbed({ proxiedWorkers: PLAN.workers });
    await using log = new QueueLog(testbed.servers[0] as RedisProcess, NAMES);
    const customPlanned = Object.fromEntries(Object.keys(OUTAGES).map((name) => [name, 1]));
    const checks = (evidence: Evidence) => abandonedEntries(log.entries, evidence, PLAN.waitMs);
    const plan = { ...PLAN, customFaults: OUTAGES, customPlanned, checks };
    const result = await runTrial(testbed, plan, seed);
    return [{ ...outcomeOf({ what: '6 locks', result }), hits: hitsOf(log.entries, result.evidence) }];
  },
};
