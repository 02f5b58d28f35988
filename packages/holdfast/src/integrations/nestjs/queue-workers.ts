/**
 * Finds the BullMQ workers of an application. `@nestjs/bullmq` closes them only in the last shutdown phase,
 * so a drain would never run out of jobs.
 */
import { isProxy } from 'node:util/types';

export interface QueueWorker {
  /** Stops fetching jobs in this process, and resolves when the active ones have finished. */
  pause(): Promise<void>;
  readonly closing?: Promise<void>;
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
