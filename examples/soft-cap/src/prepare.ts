/* What the scenes need: a database, worker processes, and the output. */
import {
  type Backend,
  type Cleanup,
  dim,
  type Output,
  type OutputFactory,
  Reports,
  WorkerHandle,
} from '@holdfast/example-common';
import { Holdfast } from 'holdfast';
import type { SceneContext } from './context.ts';
import { Database } from './database.ts';
import { block } from './live.ts';
import { CAP, type Command, type Report, TASKS, WORKERS } from './protocol.ts';
import { rowText, Timeline } from './timeline.ts';

/** @returns when every worker is ready, and none has begun */
export async function prepare(
  backend: Backend,
  createOutput: OutputFactory,
  cleanup: Cleanup,
): Promise<SceneContext> {
  const database = await Database.start();
  cleanup.add(() => database.close());
  const { monitor } = database;
  const holdfast = new Holdfast(backend.redis, { prefix: backend.prefix, label: 'operator' });
  cleanup.add(() => holdfast.close());
  const permits = holdfast.semaphore(CAP.name);
  const timeline: Timeline = new Timeline(permits, monitor, (row) => output.print(rowText(row)));
  const output = createOutput(() => block(timeline, monitor));
  cleanup.add(() => output.close());
  introduce(output, backend);
  const losses: Report[] = [];
  const reports = new Reports<Report>((report) => {
    if (report.is === 'lost') losses.push(report);
  });
  const members = await spawn(backend, database, reports, cleanup);
  return { members, reports, monitor, permits, timeline, losses, output };
}

function introduce(output: Output, { label, where, data }: Backend): void {
  const workers = WORKERS.length;
  output.heading(
    `Holdfast: ${workers} workers with ${TASKS} tasks each share a database of limited capacity.`,
  );
  output.print(dim(`   Server: ${label}, ${where}`), dim(`           ${data}`));
  output.print('   Each query needs a permit. Deployments and an operator change the limit.');
}

async function spawn(
  { url, prefix }: Backend,
  database: Database,
  reports: Reports<Report>,
  cleanup: Cleanup,
): Promise<WorkerHandle<Command, Report>[]> {
  const script = new URL('./worker.js', import.meta.url);
  const all = WORKERS.map((name) => {
    const ready = reports.until('ready', name);
    const worker = new WorkerHandle<Command, Report>(name, script, reports);
    worker.send({ do: 'open', url, prefix, database: database.url });
    return { worker, ready };
  });
  cleanup.add(() => Promise.all(all.map(({ worker }) => worker.kill())));
  await Promise.all(all.map(({ ready }) => ready));
  return all.map(({ worker }) => worker);
}
