/**
 * `holdfast/bullmq` beside a queue for each tenant: how soon one tenant's backlog is done, and what others
 * notice.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Queue } from 'bullmq';
import { nowMs } from '../../clock.ts';
import { atMost, type Part, type Row, rowOf } from '../../part.ts';
import { median } from '../../stats.ts';
import type { Data, Run } from './bullmq-worker.ts';
import { addJobs, type Fleet, startFleet } from './fleet.ts';

const LIMIT = 5;
const WORK_MS = 100;
const BACKLOGS = [200, 2_000, 20_000];
const OTHERS = Array.from({ length: 10 }, (_, i) => `small${i}`);
/** The other tenants add one job at this interval, in turn. */
const EVERY_MS = 100;

const DESIGNS = [
  { id: 'holdfast', label: 'Holdfast', role: 'holdfast' },
  { id: 'queues', label: 'a queue for each tenant', role: 'rival' },
] as const;

const queueOf = ({ queues }: Fleet, tenant: string) =>
  (queues.get(tenant) ?? queues.get('all')) as Queue<Data>;
const waitOf = ({ startedAt, addedAt }: Run) => startedAt - addedAt;

/** Runs a backlog to its end, or else lets the other tenants work alone for `aloneMs`. */
async function run(fleet: Fleet, backlog: number, aloneMs = 0) {
  const queue = queueOf(fleet, 'big');
  await queue.pause();
  await addJobs(queue, Array(backlog).fill({ tenant: 'big', limit: LIMIT, workMs: WORK_MS }));
  const [commandsBefore, startedAt] = [await fleet.commands(), nowMs()];
  await queue.resume();
  const [big, others]: [Run[], Run[]] = [[], []];
  let fetchedAt = startedAt;
  for (let added = 0; big.length < backlog || others.length < added || nowMs() < startedAt + aloneMs;) {
    if (big.length < backlog || nowMs() < startedAt + aloneMs) {
      const tenant = OTHERS[added++ % OTHERS.length] as string;
      await addJobs(queueOf(fleet, tenant), [{ tenant, limit: LIMIT, workMs: 10 }]);
    }
    await sleep(EVERY_MS);
    for (const { runs, firstFetches } of await fleet.reports()) {
      for (const one of runs) (one.tenant === 'big' ? big : others).push(one);
      fetchedAt = Math.max(fetchedAt, firstFetches.big ?? 0);
    }
  }
  return {
    others,
    startedAt,
    fetchedAt,
    tookMs: Math.max(...big.map(({ endedAt }) => endedAt)) - startedAt,
    commandsPerJob: ((await fleet.commands()) - commandsBefore) / (big.length + others.length),
  };
}

async function measure(
  design: (typeof DESIGNS)[number],
  backlogs: number[],
  aloneMs: number,
): Promise<Row[]> {
  const isLocked = design.id === 'holdfast';
  await using fleet = await startFleet(isLocked ? ['all'] : ['big', ...OTHERS], isLocked);
  if (!isLocked) for (const queue of fleet.queues.values()) await queue.setGlobalConcurrency(LIMIT);
  // This warms the workers up.
  await run(fleet, backlogs[0] as number);
  const waitAloneMs = median((await run(fleet, 0, aloneMs)).others.map(waitOf));
  const rows: Row[] = [];
  for (const backlog of backlogs) {
    const { others, startedAt, fetchedAt, tookMs, commandsPerJob } = await run(fleet, backlog);
    const parkedAt = isLocked ? fetchedAt : startedAt;
    const label = `${design.label}, ${backlog.toLocaleString('en-US')}`;
    const figures = {
      toIdeal: tookMs / ((backlog * WORK_MS) / LIMIT),
      waitAloneMs,
      waitMs: median(others.filter(({ addedAt }) => addedAt > parkedAt).map(waitOf)),
      longestWaitMs: Math.max(...others.map(waitOf)),
      commandsPerJob,
    };
    rows.push(rowOf({ ...design, id: `${design.id}-${backlog}`, label }, figures));
  }
  return rows;
}

export const bullmqBacklog: Part = {
  id: 'bullmq',
  what: "one tenant's backlog in BullMQ, beside a queue for each tenant",
  async run({ quick, progress }) {
    const backlogs = quick ? [20] : BACKLOGS;
    progress(`backlogs of ${backlogs.join(', ')}${quick ? '' : ', for about nine minutes'}`);
    const rows = (
      await Promise.all(DESIGNS.map((one) => measure(one, backlogs, quick ? 500 : 10_000)))
    ).flat();
    const ours = rows.filter(({ role }) => role === 'holdfast').map(({ figures }) => figures);
    const table = {
      id: 'bullmq',
      title: `A backlog of jobs of ${WORK_MS} ms under a limit of ${LIMIT}`,
      columns: [
        { id: 'toIdeal', label: 'time for the backlog / ideal', digits: 2 },
        { id: 'waitAloneMs', label: "others' median wait without it, ms", digits: 1 },
        { id: 'waitMs', label: 'once it is parked, ms', digits: 1 },
        { id: 'longestWaitMs', label: "others' longest wait, ms", digits: 0 },
        { id: 'commandsPerJob', label: 'commands for each job', digits: 0 },
      ],
      rows,
      aims: [
        atMost(
          'BullMQ: time for a backlog / ideal',
          Math.max(...ours.map(({ toIdeal }) => Number(toIdeal))),
          1.2,
        ),
        atMost(
          "BullMQ: what a parked backlog adds to others' median wait",
          Math.max(...ours.map(({ waitMs, waitAloneMs }) => Number(waitMs) - Number(waitAloneMs))),
          10,
          'ms',
        ),
      ],
      notes: ['The two designs run at the same time, each with its own server and workers.'],
    };
    return [table];
  },
};
