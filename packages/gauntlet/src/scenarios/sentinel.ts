/**
 * Runs with failovers by Sentinel: planned ones, and ones after a master was killed whose replica had lost
 * the connection to it. Replication is asynchronous, so both may lose grants, and then two processes hold a
 * lock. Tokens still have to increase, and with `minReplicas` nobody may get a lease that the replica does
 * not have.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, type RedisProcess, type SentinelGroup, startSentinel } from '@holdfast/testkit';
import type { ObservedLease } from '../check/evidence.ts';
import type { Violation } from '../check/violation.ts';
import type { Fault } from '../faults/fault.ts';
import { sentinelTestbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

const ALLOWED_ERRORS = ['ConnectionError', 'AcquireTimeoutError', 'ServerRefusedError'];
/** Time until the slowest client has found the new master. */
const DISCOVERY_MS = 2_500;
const WORKLOAD = { workers: 4, callers: 3, waitMs: 10_000, allowedErrors: ALLOWED_ERRORS } as const;

/** An interval in which the replica did not get the master's grants, on the clock of the histories. */
interface Cut {
  readonly from: number;
  readonly to: number;
}

const now = () => Number(process.hrtime.bigint()) / 1e6;

function planned(group: SentinelGroup): Fault {
  return {
    what: 'planned failover by Sentinel',
    graceMs: (ttlMs) => ttlMs + DISCOVERY_MS,
    exclusive: true,
    losesData: true,
    async inject() {
      // The Sentinels may give up a failover, so it is retried once.
      await group.failover().catch(() => group.failover());
      await group.agreed();
      return {};
    },
  };
}

function unreplicated(group: SentinelGroup, cuts: Cut[]): Fault {
  return {
    what: 'replication cut, then the primary killed',
    graceMs: (ttlMs) => ttlMs + DISCOVERY_MS,
    exclusive: true,
    losesData: true,
    async inject() {
      const { master, replica, port } = await roles(group);
      // After the last failover, wait until the clients use this master, so that there are grants during the
      // cut.
      await eventually(() => isGranting(master), {
        withinMs: 2 * DISCOVERY_MS,
        what: 'the primary grants locks',
      });
      await cutOff(master, replica);
      const from = now();
      await sleep(400);
      cuts.push({ from, to: now() });
      await master.kill9();
      await heal(replica);
      await group.failedOver(port);
      await master.start();
      await group.agreed();
      return {};
    },
  };
}

async function roles(group: SentinelGroup) {
  const port = await group.currentMasterPort();
  const master = group.servers.find((server) => server.port === port);
  const replica = group.servers.find((server) => server.port !== port);
  if (master === undefined || replica === undefined) throw new Error(`no master on port ${port}`);
  return { master, replica, port };
}

async function isGranting(master: RedisProcess): Promise<boolean> {
  const grants = async () =>
    Number(/cmdstat_set:calls=(\d+)/.exec(String(await master.command('INFO', 'commandstats')))?.[1] ?? 0);
  const before = await grants();
  await sleep(50);
  return (await grants()) > before;
}

/** Cuts the replica off by a wrong password for the master. Sentinel still regards it as a good replica. */
async function cutOff(master: RedisProcess, replica: RedisProcess): Promise<void> {
  await replica.command('CONFIG', 'SET', 'masteruser', 'nobody');
  await replica.command('CONFIG', 'SET', 'masterauth', 'wrong');
  await master.command('CLIENT', 'KILL', 'TYPE', 'replica');
  const isDown = async () =>
    /master_link_status:down/.test(String(await replica.command('INFO', 'replication')));
  await eventually(isDown, { everyMs: 5, what: 'the replica has lost its primary' });
}

async function heal(replica: RedisProcess): Promise<void> {
  await replica.command('CONFIG', 'SET', 'masterauth', '');
  await replica.command('CONFIG', 'SET', 'masteruser', '');
}

export const sentinelFaults = (group: SentinelGroup): Fault[] => [planned(group), unreplicated(group, [])];

interface Part {
  readonly what: string;
  readonly fault: (group: SentinelGroup, cuts: Cut[]) => Fault;
  readonly times: number;
  readonly durationMs: number;
  readonly minReplicas: number;
  /** If it is longer than the failover, two processes may hold a lock. */
  readonly ttlMs: number;
  /**
   * None with a long ttl: all workers would soon wait for that one lock, and there would be no grants during
   * the cut.
   */
  readonly longHolds: number;
}

const short = { ttlMs: 400, longHolds: 0.05 };
const long = { ttlMs: 4_000, longHolds: 0 };

const parts: readonly Part[] = [
  { what: 'planned', fault: planned, times: 5, durationMs: 15_000, minReplicas: 0, ...short },
  { what: 'without minReplicas', fault: unreplicated, times: 2, durationMs: 7_000, minReplicas: 0, ...long },
  { what: 'minReplicas: 1', fault: unreplicated, times: 5, durationMs: 14_000, minReplicas: 1, ...short },
];

async function run({ what, fault, times, durationMs, ...rules }: Part, seed: number): Promise<Outcome> {
  const cuts: Cut[] = [];
  const group = await startSentinel({ downAfterMs: 500 });
  await using testbed = sentinelTestbed(group);
  const own = fault(group, cuts);
  const plan = {
    ...WORKLOAD,
    ...rules,
    durationMs,
    customFaults: { fault: own },
    customPlanned: { fault: times },
  };
  const result = await runTrial(testbed, plan, seed);
  const unsafe = grantedDuring(cuts, result.evidence.leases);
  const outcome = outcomeOf({ what: `Sentinel, ${what}`, result, wanted: { fault: times } });
  return {
    ...outcome,
    hits: [{ fault: own.what, hits: result.hits.get('fault') ?? 0, wanted: times }],
    violations: [...outcome.violations, ...(rules.minReplicas > 0 ? unsafe.map(unconfirmed) : [])],
    notes: cuts.length > 0 ? [`${unsafe.length} leases were acquired while the replica was cut off`] : [],
  };
}

/** The leases that were requested and granted while the replica was cut off. */
const grantedDuring = (cuts: readonly Cut[], leases: readonly ObservedLease[]): ObservedLease[] =>
  leases.filter(({ requestedAt, from }) => cuts.some((cut) => cut.from <= requestedAt && from <= cut.to));

const unconfirmed = ({ name, id }: ObservedLease): Violation => ({
  check: 'C1',
  text: `${name}: ${id} was granted without being replicated`,
});

export const sentinel: Scenario = {
  id: 'sentinel',
  what: 'Sentinel failovers, planned and after a replication outage, with and without minReplicas',
  onlyFull: true,
  async run({ seed }) {
    const outcomes: Outcome[] = [];
    for (const part of parts) outcomes.push(await run(part, seed));
    return outcomes;
  },
};
