/* The whole run: a server, workers, four scenes. */

import {
  type Backend,
  type Cleanup,
  dim,
  findBackend,
  machineNow,
  type Output,
  type OutputFactory,
  Reports,
} from '@holdfast/example-common';
import { Holdfast } from 'holdfast';
import { Board } from './board.ts';
import { boardBlock } from './board-block.ts';
import type { Report } from './protocol.ts';
import type { Result } from './result.ts';
import { killed } from './scenes/killed.ts';
import { CURRENCY, PRICE, type SceneContext, STOCK } from './scenes/scene.ts';
import { stopped } from './scenes/stopped.ts';
import { withLock } from './scenes/with-lock.ts';
import { withoutLock } from './scenes/without-lock.ts';
import { MemoryShop, RedisShop } from './shop.ts';
import { NAMES, startTasks, type Worker, WorkerProcess } from './workers.ts';

const HOW_TO_GET_ONE = [
  '   To install: apt install redis-server (or valkey-server), brew install redis,',
  '   or docker run -p 6379:6379 redis and REDIS_URL=redis://localhost:6379.',
];

export async function run(createOutput: OutputFactory, cleanup: Cleanup): Promise<Result> {
  const backend = await findBackend('first-run', cleanup);
  const startedAt = machineNow();
  const board = new Board();
  const view = createOutput((width) => boardBlock(board, width));
  cleanup.add(() => view.close());
  const measured =
    'why' in backend ? inMemory(board, view, backend.why) : onServer(board, view, backend, cleanup);
  const result = { ...(await measured), tookMs: machineNow() - startedAt };
  await view.pause();
  return result;
}

async function onServer(
  board: Board,
  view: Output,
  backend: Backend,
  cleanup: Cleanup,
): Promise<Omit<Result, 'tookMs'>> {
  const { redis, prefix, label, where, data } = backend;
  introduce(view, `${NAMES.length} worker processes`, `${label}, ${where}`, dim(`           ${data}`));
  const reports = new Reports<Report>((report) => board.see(report));
  const workers = await spawn(board, reports, backend, cleanup);
  const context = { workers, reports, board, view, shop: new RedisShop(redis, prefix) };
  const holdfast = new Holdfast(redis, { prefix });
  cleanup.add(() => holdfast.close());
  const sales = await sell(context);
  return {
    server: label,
    workers: 'processes',
    ...sales,
    ...(await failureScenes(context, workers, holdfast)),
  };
}

async function inMemory(board: Board, view: Output, why: string): Promise<Omit<Result, 'tookMs'>> {
  const skipped = 'no server: in-process tasks cannot be killed or paused';
  introduce(view, `${NAMES.length} in-process tasks`, 'none', `   (${why})`, ...HOW_TO_GET_ONE);
  view.print('   Falling back to Holdfast.inMemory: the same semantics in one process.');
  const reports = new Reports<Report>((report) => board.see(report));
  const shop = new MemoryShop();
  const sales = await sell({ workers: startTasks(shop, reports), reports, board, view, shop });
  view.print('', '   Skipping the crash and pause scenarios: they need separate processes.');
  return { server: null, workers: 'tasks', ...sales, killed: null, stopped: null, skipped };
}

function introduce(view: Output, who: string, server: string, ...more: string[]): void {
  view.heading(`Holdfast: ${who} sell ${STOCK} tickets at ${PRICE} ${CURRENCY}.`);
  view.print(dim(`   Server: ${server}`), ...more);
}

async function spawn(
  board: Board,
  reports: Reports<Report>,
  backend: Backend,
  cleanup: Cleanup,
): Promise<WorkerProcess[]> {
  const workers = NAMES.map((name) => new WorkerProcess(name, reports));
  cleanup.add(() => Promise.all(workers.map((worker) => worker.kill())));
  for (const worker of workers) board.line(worker.name).pid = worker.pid;
  const { url, prefix } = backend;
  await Promise.all(workers.map((worker) => worker.open({ url, prefix })));
  return workers;
}

async function sell(context: SceneContext & { workers: readonly Worker[] }) {
  const first = await withoutLock(context);
  await context.view.pause();
  const second = await withLock(context);
  await context.view.pause();
  return { withoutLock: first, withLock: second };
}

async function failureScenes(context: SceneContext, workers: WorkerProcess[], holdfast: Holdfast) {
  const [first, second, third, ...others] = workers as [WorkerProcess, WorkerProcess, WorkerProcess];
  const kill = await killed(context, first, [second, third, ...others], holdfast);
  await context.view.pause();
  const stop = await stopped(context, second, third);
  return { killed: kill, stopped: stop, skipped: null };
}
