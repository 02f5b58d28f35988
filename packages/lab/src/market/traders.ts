/**
 * The two processes of one strategy: one for the listers, and one for the buyers. With a process for each
 * trader, every one of them would have to compile the same code, and they would compete for the cores.
 */
import { availableParallelism, loadavg } from 'node:os';
import { startWorker, type Worker } from '@holdfast/testkit';
import { buyers, type Load, openingOf, sellers } from './data.ts';
import type { Assignment, Finished, FromWorker, Go } from './protocol.ts';
import type { StrategyName } from './strategies/index.ts';
import { number } from './text.ts';

/**
 * The relative path is right from both `src` (in tests) and `dist`. Worker processes always run the built
 * code.
 */
const SCRIPT = new URL('../../dist/market/worker.js', import.meta.url);
const START_WITHIN_MS = 30_000;
/** The time limit of the longest operation, plus a reserve. */
const END_WITHIN_MS = 15_000;

export class Traders implements AsyncDisposable {
  private readonly listers: Worker;
  private readonly buyers: Worker;

  constructor(way: StrategyName) {
    this.listers = spawnWorker({ way, role: 'lister' });
    this.buyers = spawnWorker({ way, role: 'buyer' });
  }

  /** Call this once, before the first trade. */
  async started(): Promise<void> {
    await this.fromBoth('ready', START_WITHIN_MS);
  }

  async trade(load: Load, run: Pick<Go, 'port' | 'leadMs' | 'runMs'>): Promise<Finished[]> {
    this.listers.send({ ...run, ids: sellers(load), firstItem: openingOf(load) } satisfies Go);
    this.buyers.send({ ...run, ids: buyers(load), firstItem: 0 } satisfies Go);
    return (await this.fromBoth('done', run.leadMs + run.runMs + END_WITHIN_MS)) as Finished[];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.listers.kill9(), this.buyers.kill9()]);
  }

  private fromBoth(type: FromWorker['type'], withinMs: number): Promise<FromWorker[]> {
    return Promise.all([this.listers, this.buyers].map((worker) => waitForMessage(worker, type, withinMs)));
  }
}

function spawnWorker(assignment: Assignment): Worker {
  return startWorker(SCRIPT, { env: { ASSIGNMENT: JSON.stringify(assignment) } });
}

async function waitForMessage(
  worker: Worker,
  type: FromWorker['type'],
  withinMs: number,
): Promise<FromWorker> {
  try {
    return await worker.waitFor<FromWorker>((message) => message.type === type, withinMs);
  } catch (cause) {
    const failed = `a worker failed to ${type === 'ready' ? 'start' : 'finish'}`;
    if (!worker.running) throw new Error(`${failed}: ${(cause as Error).message}`, { cause });
    const load = `the load average is ${number(loadavg()[0] ?? 0)} on ${availableParallelism()} cores`;
    throw new Error(`${failed} within ${number(withinMs / 1_000)} s; the machine may be too busy (${load})`, {
      cause,
    });
  }
}
