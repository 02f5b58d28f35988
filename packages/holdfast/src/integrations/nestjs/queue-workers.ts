/**
 * Finds and pauses the BullMQ workers of an application. `@nestjs/bullmq` closes them in a shutdown hook: its
 * release 12 in the first phase, and older ones in the last. The drain comes before the hooks, so it would never
 * run out of jobs.
 */
import { isProxy } from 'node:util/types';

export interface QueueWorker {
  /** Stops fetching jobs in this process, and resolves when the active ones have finished. */
  pause(): Promise<void>;
  resume(): unknown;
  isPaused(): boolean;
  isRunning(): boolean;
  readonly closing?: Promise<void>;
}

/**
 * The workers that the shutdown has paused. They are not closed, so that their owners decide how to do that.
 */
export class PausedWorkers {
  private readonly paused: QueueWorker[] = [];
  /** How many calls of `pause` are still waiting for active jobs. */
  private busy = 0;
  /**
   * Set by `resumeAfter` at the end of a drain. `keepPaused` clears it at the next drain, and at the close.
   */
  private timer: NodeJS.Timeout | undefined;

  get areIdle(): boolean {
    return this.busy === 0;
  }

  pause(workers: readonly QueueWorker[]): void {
    const fetching = workers.filter((worker) => worker.isRunning() && !worker.isPaused());
    this.paused.push(...fetching);
    this.busy++;
    void Promise.allSettled(fetching.map((worker) => worker.pause())).then(() => this.busy--);
  }

  /**
   * Resumes the workers after `delayMs`, since a hook or a late request that takes so long may be waiting for
   * a job.
   */
  resumeAfter(delayMs: number): void {
    this.timer = setTimeout(() => {
      if (!this.areIdle) return this.resumeAfter(delayMs);
      const open = this.paused.splice(0).filter((worker) => !worker.closing);
      void Promise.allSettled(open.map((worker) => worker.resume()));
    }, delayMs).unref();
  }

  keepPaused(): void {
    clearTimeout(this.timer);
  }
}

/** A worker is a provider, or a field of one, as in a `@Processor`. */
export function queueWorkersOf(providers: readonly unknown[]): QueueWorker[] {
  const fields = providers
    .filter(isInspectable)
    .flatMap((provider) => Object.values(Object.getOwnPropertyDescriptors(provider)))
    .map(({ value }) => value);
  // Pausing a closed worker would reconnect it.
  return [...new Set([...providers, ...fields].filter(isWorker))].filter((worker) => !worker.closing);
}

/**
 * Whether the value's fields can be searched. A proxy may throw when it is read, or claim to have any method.
 */
function isInspectable(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !isProxy(value) && !ArrayBuffer.isView(value);
}

/**
 * Recognises a worker by its methods. A queue must not match, since its `pause()` stops the workers of all
 * processes.
 */
function isWorker(value: unknown): value is QueueWorker {
  return (
    isInspectable(value) && ['startStalledCheckTimer', 'isRunning', 'pause'].every((key) => key in value)
  );
}
