/** What parked jobs of `holdfast/bullmq` cost while none of them can start. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@holdfast/testkit';
import type { Queue } from 'bullmq';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { nowMs } from '../../clock.ts';
import { atLeast, atMost, figureOf, type Part, type Row, rowOf } from '../../part.ts';
import { serverUsage } from '../../server-usage.ts';
import { sum } from '../../stats.ts';
import type { Data } from './bullmq-worker.ts';
import { addJobs, type Fleet, startFleet } from './fleet.ts';

interface Case {
  readonly id: string;
  readonly label: string;
  readonly tenants: number;
  /** Default: one for each tenant. */
  readonly jobs?: number;
  /** The limit of a semaphore that all jobs need. It is then the one that is full. */
  readonly total?: number;
  /** Of each job's data. */
  readonly bytes?: number;
}

const LIMIT = 2;
const TOTAL = 10;
const CASES: readonly Case[] = [
  { id: 'one-name', label: '10,000 jobs of one tenant', tenants: 1, jobs: 10_000 },
  { id: 'total-1000', label: '1,000 tenants behind one total', tenants: 1_000, total: TOTAL },
  { id: 'total-10000', label: '10,000 tenants behind one total', tenants: 10_000, total: TOTAL },
  { id: 'own-200', label: '200 tenants, each at its own limit', tenants: 200 },
  { id: 'own-200-large', label: 'the same, with jobs of 100 kB', tenants: 200, bytes: 100_000 },
  { id: 'own-1000', label: '1,000 tenants, each at its own limit', tenants: 1_000 },
  { id: 'own-10000', label: '10,000 tenants, each at its own limit', tenants: 10_000 },
];

/** Polls reach their longest interval, 5 s, after 25 s. The measurement lasts for two such intervals. */
const FULL = { settleMs: 30_000, runMs: 10_000, newJobs: 50 };
const QUICK = { settleMs: 250, runMs: 500, newJobs: 2 };
const NEW_JOB = { everyMs: 100, startsWithinMs: 1_000 };

/** The figures of the next `ms`, in which nothing happens. */
async function idleCost(fleet: Fleet, ms: number): Promise<Record<string, number>> {
  const read = async () => ({
    commands: await fleet.commands(),
    bytes: (await serverUsage([fleet.server])).bytes,
    cpuUs: sum((await fleet.reports()).map((report) => report.cpuUs)),
  });
  const [since, before] = [nowMs(), await read()];
  await sleep(ms);
  const [seconds, after] = [(nowMs() - since) / 1_000, await read()];
  return {
    commands: (after.commands - before.commands) / seconds,
    kilobytes: (after.bytes - before.bytes) / seconds / 1_000,
    cpu: after.cpuUs / seconds / 1e4,
  };
}

/** Adds jobs whose permits are free. Resolves with the percentage of them that the workers start in time. */
async function startedShare(fleet: Fleet, queue: Queue<Data>, count: number): Promise<number> {
  for (let i = 0; i < count; i++) {
    await addJobs(queue, [{ tenant: `other${i}`, limit: LIMIT, workMs: 0 }]);
    await sleep(NEW_JOB.everyMs);
  }
  await sleep(NEW_JOB.startsWithinMs);
  const runs = (await fleet.reports()).flatMap((report) => report.runs);
  return (100 * runs.filter((run) => run.startedAt - run.addedAt <= NEW_JOB.startsWithinMs).length) / count;
}

async function measure(
  { id, label, tenants, jobs = tenants, total, bytes = 0 }: Case,
  { settleMs, runMs, newJobs }: typeof FULL,
): Promise<Row> {
  await using fleet = await startFleet(['all'], true);
  await using stack = new AsyncDisposableStack();
  const redis = stack.adopt(new Redis(fleet.server.url), (client) => client.disconnect());
  // These leases last for the whole case, so that their renewals are not counted.
  const holdfast = stack.use(new Holdfast(redis, { prefix: 'lock', ttlMs: 3_600_000 }));
  const take = (name: string, limit: number) => holdfast.semaphore(name, { limit }).acquire(limit);
  const names = Array.from({ length: tenants }, (_, i) => `tenant${i}`);
  await Promise.all(total === undefined ? names.map((name) => take(name, LIMIT)) : [take('total', total)]);

  const queue = fleet.queues.get('all') as Queue<Data>;
  const common = { limit: LIMIT, total, workMs: 0, padding: 'x'.repeat(bytes) };
  await addJobs(
    queue,
    Array.from({ length: jobs }, (_, i) => ({ ...common, tenant: names[i % tenants] as string })),
  );
  await eventually(async () => (await queue.getDelayedCount()) === jobs, { withinMs: 300_000 });
  await sleep(settleMs);
  const cost = await idleCost(fleet, runMs);
  const started = await startedShare(fleet, queue, newJobs);
  return rowOf({ id, label, role: 'holdfast' }, { ...cost, started });
}

function aimsOf(rows: readonly Row[]) {
  const of = (id: string, column: string) => figureOf(rows, id, column);
  return [
    atMost(
      'BullMQ: commands for 10,000 tenants behind one total',
      of('total-10000', 'commands'),
      2_000,
      '/s',
    ),
    atMost('BullMQ: commands for 1,000 tenants at their limits', of('own-1000', 'commands'), 3_000, '/s'),
    {
      ...atLeast('BullMQ: new jobs that start beside 10,000 such tenants', of('own-10000', 'started'), 100),
      unit: '%',
    },
    atMost(
      'BullMQ: traffic while large jobs wait / small ones',
      of('own-200-large', 'kilobytes') / of('own-200', 'kilobytes'),
      1.1,
    ),
  ];
}

export const bullmqWaiting: Part = {
  id: 'bullmq-waiting',
  what: 'the cost of BullMQ jobs that wait',
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const one of quick ? CASES.slice(1, 2) : CASES) {
      progress(one.label);
      rows.push(await measure(one, quick ? QUICK : FULL));
    }
    const table = {
      id: 'bullmq-waiting',
      title: 'Parked jobs of which none can start',
      columns: [
        { id: 'commands', label: 'commands a second', digits: 0 },
        { id: 'kilobytes', label: 'traffic, kB/s', digits: 1 },
        { id: 'cpu', label: "all workers' CPU, % of a core", digits: 1 },
        { id: 'started', label: 'new jobs that start within 1 s, %', digits: 0 },
      ],
      rows,
      aims: aimsOf(rows),
      notes: ["The commands include those inside scripts, and BullMQ's own. Traffic counts both directions."],
    };
    return [table];
  },
};
