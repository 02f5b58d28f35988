/** Backlogs of `holdfast/bullmq` in a long queue: what a job costs Redis, and whether a backlog stands still. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Queue } from 'bullmq';
import { nowMs } from '../../clock.ts';
import { atMost, figureOf, type Part, type Row, ratioOf, rowOf } from '../../part.ts';
import type { Data, Run } from './bullmq-worker.ts';
import { addJobs, type Fleet, startFleet } from './fleet.ts';

const WORK_MS = 100;
const TENANTS = Array.from({ length: 5 }, (_, i) => `tenant${i}`);
const LENGTHS = [20_000, 1_000_000];
/** A backlog that stands still is given up after this long. */
const MAX_MS = 30_000;
const COPIES_PER_SCRIPT = 10_000;
const COPY_JOB = `
for i = ARGV[2] + 1, ARGV[2] + ARGV[3] do
  redis.call('copy', KEYS[1] .. ARGV[1], KEYS[1] .. 'copy' .. i)
  redis.call('lpush', KEYS[1] .. 'wait', 'copy' .. i)
end`;

/** Adds jobs that never wait for a permit. It copies one on the server, since `addBulk` would take minutes. */
async function lengthen({ server }: Fleet, queue: Queue<Data>, length: number): Promise<void> {
  const data = { tenant: 'other', limit: 1_000, workMs: WORK_MS, addedAt: nowMs() };
  const { id = '' } = await queue.add('job', data);
  for (let done = 0; done < length; done += COPIES_PER_SCRIPT)
    await server.command('EVAL', COPY_JOB, 1, queue.toKey(''), id, done, COPIES_PER_SCRIPT);
}

async function serverCpuMs({ server }: Fleet): Promise<number> {
  const info = String(await server.command('INFO', 'cpu'));
  return info.matchAll(/^used_cpu_(?:sys|user):(\S+)/gm).reduce((ms, [, s]) => ms + 1_000 * Number(s), 0);
}

/** The longest time in which none of these jobs ran, from the first start until `until`. */
function longestGapMs(runs: readonly Run[], until: number): number {
  const sorted = runs.toSorted((a, b) => a.startedAt - b.startedAt);
  let [longest, busyUntil] = [0, sorted[0]?.startedAt ?? 0];
  for (const { startedAt, endedAt } of sorted) {
    longest = Math.max(longest, startedAt - busyUntil);
    busyUntil = Math.max(busyUntil, endedAt);
  }
  return Math.max(longest, until - busyUntil);
}

async function measure(length: number, backlog: number, pausedMs: number): Promise<Row> {
  await using fleet = await startFleet(['all'], true);
  const queue = fleet.queues.get('all') as Queue<Data>;
  const jobs = TENANTS.flatMap((tenant) => Array(backlog).fill({ tenant, limit: 2, workMs: WORK_MS }));
  await queue.pause();
  await addJobs(queue, jobs);
  await lengthen(fleet, queue, length);

  const [cpuBefore, giveUpAt] = [await serverCpuMs(fleet), nowMs() + MAX_MS];
  await queue.resume();
  const runs: Run[] = [];
  const runsOf = (tenant: string) => runs.filter((run) => run.tenant === tenant);
  const isDone = (tenant: string) => runsOf(tenant).length === backlog;
  while (!TENANTS.every(isDone) && nowMs() < giveUpAt) {
    await sleep(200);
    runs.push(...(await fleet.reports()).flatMap((report) => report.runs));
  }
  const cpuMsPerJob = ((await serverCpuMs(fleet)) - cpuBefore) / runs.length;
  const gapMs = Math.max(...TENANTS.map((one) => longestGapMs(runsOf(one), isDone(one) ? 0 : nowMs())));

  // The same backlogs go to the front of the queue, which is paused while they run.
  await addJobs(queue, jobs, { lifo: true });
  await sleep(pausedMs / 10);
  await queue.pause();
  await sleep(pausedMs / 5);
  const [pausedCpuBefore, pausedAt] = [await serverCpuMs(fleet), nowMs()];
  await sleep(pausedMs);
  const pausedCpu = (100 * ((await serverCpuMs(fleet)) - pausedCpuBefore)) / (nowMs() - pausedAt);

  const label = `${length.toLocaleString('en-US')} waiting jobs`;
  return rowOf({ id: `waiting-${length}`, label, role: 'holdfast' }, { cpuMsPerJob, gapMs, pausedCpu });
}

export const bullmqLongQueue: Part = {
  id: 'bullmq-long',
  what: 'backlogs in a BullMQ queue with a million waiting jobs',
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const length of quick ? LENGTHS.slice(0, 1) : LENGTHS) {
      progress(`${length} waiting jobs`);
      rows.push(await (quick ? measure(length, 10, 500) : measure(length, 200, 10_000)));
    }
    const [short = '', long = ''] = LENGTHS.map((length) => `waiting-${length}`);
    const table = {
      id: 'bullmq-long',
      title: 'Five backlogs in a long queue',
      columns: [
        { id: 'cpuMsPerJob', label: "Redis's CPU time for each job, ms", digits: 2 },
        { id: 'gapMs', label: 'longest gap in a backlog, ms', digits: 0 },
        { id: 'pausedCpu', label: "Redis's CPU while the queue is paused, % of a core", digits: 1 },
      ],
      rows,
      aims: [
        atMost(
          "BullMQ: a job's cost in a long queue / a short one",
          ratioOf(rows, long, short, 'cpuMsPerJob'),
          1.2,
        ),
        atMost('BullMQ: longest gap in a backlog', figureOf(rows, long, 'gapMs'), 1_000, 'ms'),
      ],
      notes: ["The CPU time includes BullMQ's own commands."],
    };
    return [table];
  },
};
