/** What parked jobs of `holdfast/bullmq` cost while none of them can start. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@holdfast/testkit';
import type { Queue } from 'bullmq';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { nowMs } from '../../clock.ts';
import { atMost, figureOf, type Part, type Row, rowOf } from '../../part.ts';
import { sum } from '../../stats.ts';
import type { Data } from './bullmq-worker.ts';
import { addJobs, startFleet } from './fleet.ts';

const LIMIT = 2;
const TOTAL = 10;
const CASES = [
  { id: 'one-name', label: '10,000 jobs of one tenant', tenants: 1, jobs: 10_000, total: undefined },
  { id: 'total-1000', label: '1,000 tenants behind one total', tenants: 1_000, jobs: 1_000, total: TOTAL },
  {
    id: 'total-10000',
    label: '10,000 tenants behind one total',
    tenants: 10_000,
    jobs: 10_000,
    total: TOTAL,
  },
  {
    id: 'own-1000',
    label: '1,000 tenants, each at its own limit',
    tenants: 1_000,
    jobs: 1_000,
    total: undefined,
  },
];

async function measure(
  { id, label, tenants, jobs, total }: (typeof CASES)[number],
  ms: number,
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
  const jobOf = (i: number) => ({ tenant: names[i % tenants] as string, limit: LIMIT, total, workMs: 0 });
  await addJobs(
    queue,
    Array.from({ length: jobs }, (_, i) => jobOf(i)),
  );
  await eventually(async () => (await queue.getDelayedCount()) === jobs, { withinMs: 120_000 });
  await sleep(ms / 2);
  await fleet.reports();
  const [before, since] = [await fleet.commands(), nowMs()];
  await sleep(ms);
  const [commands, seconds] = [(await fleet.commands()) - before, (nowMs() - since) / 1_000];
  const cpuUs = sum((await fleet.reports()).map((report) => report.cpuUs));
  return rowOf({ id, label, role: 'holdfast' }, { commands: commands / seconds, cpu: cpuUs / seconds / 1e4 });
}

export const bullmqWaiting: Part = {
  id: 'bullmq-waiting',
  what: 'the cost of BullMQ jobs that wait',
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const one of quick ? CASES.slice(1, 2) : CASES) {
      progress(one.label);
      rows.push(await measure(one, quick ? 500 : 10_000));
    }
    const table = {
      id: 'bullmq-waiting',
      title: 'Parked jobs of which none can start',
      columns: [
        { id: 'commands', label: 'commands a second', digits: 0 },
        { id: 'cpu', label: "all workers' CPU, % of a core", digits: 1 },
      ],
      rows,
      aims: [
        atMost(
          'BullMQ: commands for 10,000 tenants behind one total',
          figureOf(rows, 'total-10000', 'commands'),
          2_000,
          '/s',
        ),
      ],
      notes: ["The commands include those inside scripts, and BullMQ's own."],
    };
    return [table];
  },
};
