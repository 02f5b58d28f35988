/**
 * Finds and pauses the BullMQ workers of an application. `@nestjs/bullmq` closes them only in the last
 * shutdown phase, so a drain would never run out of jobs.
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

/** Pausing leaves it to the workers' owners how to close them. */
export class PausedWorkers {
  private readonly paused: QueueWorker[] = [];
  private busy = 0;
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

  /** A hook or a late request that takes this long may be waiting for a job. */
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

/** A proxy may throw when it is read, or claim to have any method. */
function isInspectable(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !isProxy(value) && !ArrayBuffer.isView(value);
}

/** It must not match a queue, whose `pause()` stops the workers of all processes. */
function isWorker(value: unknown): value is QueueWorker {
  return (
    isInspectable(value) && ['startStalledCheckTimer', 'isRunning', 'pause'].every((key) => key in value)
  );
}
