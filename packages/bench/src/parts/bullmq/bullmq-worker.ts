/** One worker process, which records when it fetches and runs jobs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Job, Queue, Worker } from 'bullmq';
import { Holdfast } from 'holdfast';
import { locked } from 'holdfast/bullmq';
import { connect } from '../../clients.ts';
import { cpuUs, nowMs } from '../../clock.ts';
import { assignment, serve } from '../../serve.ts';

export interface Assignment {
  readonly port: number;
  readonly queues: readonly string[];
  readonly isLocked: boolean;
}

export interface Data {
  readonly tenant: string;
  readonly limit: number;
  /** The limit of the semaphore `total`, if the job needs that too. */
  readonly total?: number | undefined;
  readonly workMs: number;
  readonly addedAt: number;
  /** Only makes the job large. */
  readonly padding?: string;
}

export interface Run extends Data {
  readonly startedAt: number;
  readonly endedAt: number;
}

/** What has happened since the last report. */
export interface Report {
  readonly runs: readonly Run[];
  /** When a job of each tenant was last fetched for its first time. */
  readonly firstFetches: Readonly<Record<string, number>>;
  readonly cpuUs: number;
}

const { port, queues, isLocked } = assignment<Assignment>();
const connection = { host: '127.0.0.1', port };
const holdfast = new Holdfast((await connect('ioredis6', port)).redis, { prefix: 'lock' });
const runs: Run[] = [];
let firstFetches: Record<string, number> = {};
let reportedUs = 0;

function lockOf({ data: { tenant, limit, total } }: Job<Data>) {
  const own = holdfast.semaphore(tenant, { limit });
  return total === undefined ? own : holdfast.all([own, holdfast.semaphore('total', { limit: total })]);
}

async function work({ data }: Job<Data>): Promise<void> {
  const startedAt = nowMs();
  await sleep(data.workMs);
  runs.push({ ...data, startedAt, endedAt: nowMs() });
}

for (const name of queues) {
  const processor = isLocked
    ? locked<Data, void, string, { signal: AbortSignal }>(new Queue(name, { connection }), lockOf, work)
    : work;
  const worker = new Worker(name, processor, { connection, concurrency: 10, removeOnComplete: { count: 0 } });
  worker.on('active', ({ data, attemptsStarted }) => {
    if (attemptsStarted === 1) firstFetches[data.tenant] = nowMs();
  });
  await worker.waitUntilReady();
}

serve(async (): Promise<Report> => {
  const report = { runs: runs.splice(0), firstFetches, cpuUs: cpuUs() - reportedUs };
  firstFetches = {};
  reportedUs += report.cpuUs;
  return report;
});
