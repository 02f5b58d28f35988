/** A server with BullMQ queues, and three worker processes. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { type JobsOptions, Queue } from 'bullmq';
import { nowMs } from '../../clock.ts';
import { Pool } from '../../pool.ts';
import type { Assignment, Data, Report } from './bullmq-worker.ts';

const PROCESSES = 3;
const JOBS_PER_BULK = 1_000;

export interface Fleet extends AsyncDisposable {
  readonly server: RedisProcess;
  readonly queues: ReadonlyMap<string, Queue<Data>>;
  /** Collects what the workers have recorded since the last call. */
  reports(): Promise<Report[]>;
  /** All commands so far, with those inside scripts. */
  commands(): Promise<number>;
}

export async function startFleet(names: readonly string[], isLocked: boolean): Promise<Fleet> {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startServer());
  const { port } = server;
  const queues = new Map(
    names.map((name) => [name, new Queue<Data>(name, { connection: { host: '127.0.0.1', port } })]),
  );
  for (const queue of queues.values()) stack.defer(() => queue.close());
  const assignments = Array<Assignment>(PROCESSES).fill({ port, queues: names, isLocked });
  const pool = stack.use(new Pool<Assignment, object, Report>('parts/bullmq/bullmq-worker.js', assignments));
  await pool.ready;
  const owned = stack.move();
  return {
    server,
    queues,
    reports: () => pool.run({}),
    commands: async () =>
      Number(/total_commands_processed:(\d+)/.exec(String(await server.command('INFO', 'stats')))?.[1]),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

export async function addJobs(
  queue: Queue<Data>,
  jobs: readonly Omit<Data, 'addedAt'>[],
  opts: JobsOptions = {},
): Promise<void> {
  for (let first = 0; first < jobs.length; first += JOBS_PER_BULK) {
    const bulk = jobs.slice(first, first + JOBS_PER_BULK);
    await queue.addBulk(bulk.map((data) => ({ name: 'job', data: { ...data, addedAt: nowMs() }, opts })));
  }
}
