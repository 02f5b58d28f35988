/** Worker processes that stay alive between measurements, so that their code stays compiled. */
import { startWorker, type Worker } from '@holdfast/testkit';
import { unhandled } from './bounded.ts';

const TIMEOUT_MS = 120_000;
/** A fixed young generation, since the default grows with the machine's memory. */
const NODE_OPTIONS = `--max-semi-space-size=16 ${process.env.NODE_OPTIONS ?? ''}`;
/** In a process that waits some seconds for its turn, V8 would shrink the heap and discard optimised code. */
const V8_FLAGS = ['--no-memory-reducer'];

/** Each worker's script calls `serve`. */
export class Pool<Assignment, Job extends object, Reply> implements AsyncDisposable {
  private readonly workers: readonly Worker[];
  /** Resolves when all workers accept jobs. */
  readonly ready: Promise<unknown>;

  /**
   * @param script relative to `dist`, since workers run the built code even in tests
   * @param v8Flags in addition to those of every worker
   */
  constructor(script: string, assignments: readonly Assignment[], v8Flags: readonly string[] = []) {
    const execArgv = [...V8_FLAGS, ...v8Flags];
    const url = new URL(`../dist/${script}`, import.meta.url);
    this.workers = assignments.map((one) =>
      startWorker(url, { execArgv, env: { NODE_OPTIONS, ASSIGNMENT: JSON.stringify(one) } }),
    );
    this.ready = Promise.all(this.workers.map((worker) => worker.waitFor(() => true, TIMEOUT_MS)));
    this.ready.catch(() => {});
  }

  /** Runs the job in every worker. One job at a time. */
  async run(job: Job): Promise<[Reply, ...Reply[]]> {
    await this.ready;
    const replies = this.workers.map(async (worker) => {
      worker.send(job);
      const message = await worker.waitFor<{ reply: Reply; unhandled: string[] } | { error: string }>(
        () => true,
        TIMEOUT_MS,
      );
      if ('error' in message) throw new Error(message.error);
      unhandled.push(...message.unhandled);
      return message.reply;
    });
    return (await Promise.all(replies)) as [Reply, ...Reply[]];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.kill9()));
  }
}
