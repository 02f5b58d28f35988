/**
 * Keeps the lines of one queue moving: it promotes the jobs that become due, and removes those that are gone.
 *
 * Every due job has a *call* with a deadline. A process extends the calls of the jobs that it attends to. Any
 * other call becomes overdue, and the next sweep of any process checks on its job. That repairs whatever a
 * crash or a failed command has left half done, so only `unpark` retries.
 */
import type { Queue } from 'bullmq';
import { inRootContext } from '../../util/background.ts';
import { pause } from '../../util/deadline.ts';
import { type Registered, Registry } from '../../util/registry.ts';
import { Lines } from './lines.ts';
import { isQueued, promote, toFront } from './parking.ts';

const SWEEP_MS = 1_000;

export class Dispatcher {
  readonly queue: Queue;
  readonly lines: Lines;
  private readonly attended = new Registry<Registered & { readonly jobId: string }>();

  constructor(queue: Queue) {
    this.queue = queue;
    this.lines = new Lines(queue, this);
    void this.inBackground(() => this.sweepUntilClosed());
  }

  /** Sends a job to the end of the queue, so that the lines take turns at the workers with new jobs. */
  call(jobId: string): void {
    void this.inBackground(() => this.promoteOrDrop(jobId, 'gone'));
  }

  hurry(jobId: string): void {
    void this.inBackground(async () => toFront(await this.queue.getJob(jobId)));
  }

  /** Sends a job that has had its turn back to the workers, since nobody waits for its permits any more. */
  recall(jobId: string, reason: 'gone' | 'overdue'): Promise<void> {
    return this.inBackground(async () => {
      if (await this.promoteOrDrop(jobId, reason)) this.hurry(jobId);
    });
  }

  /**
   * Promotes a parked job as soon as the queue's Redis answers. It is for a job that may have no call, since
   * another process can remove its place while this one is cut off.
   */
  async unpark(jobId: string): Promise<void> {
    let isDone = false;
    while (!isDone) {
      await pause(SWEEP_MS, undefined, false);
      if (this.queue.closing) return;
      await this.inBackground(async () => {
        await promote(await this.queue.getJob(jobId));
        isDone = true;
      });
    }
  }

  /** Keeps the job's call from becoming overdue until `work` has settled. */
  async attend<T>(jobId: string, work: () => Promise<T>): Promise<T> {
    const entry = { jobId, registryIndex: -1 };
    this.attended.add(entry);
    try {
      return await work();
    } finally {
      this.attended.delete(entry);
    }
  }

  /** BullMQ logs the error if the queue has no listener. */
  report(error: unknown): undefined {
    this.queue.emit('error', error as Error);
  }

  /** Never rejects. Closing the queue fails the commands in flight, which is no error. */
  inBackground(work: () => Promise<unknown>): Promise<void> {
    return inRootContext(work).then(ignore, (error) => void (this.queue.closing || this.report(error)));
  }

  /** Resolves with whether it has promoted the job. */
  private async promoteOrDrop(jobId: string, reason: 'gone' | 'overdue'): Promise<boolean> {
    const job = await this.queue.getJob(jobId);
    if (await promote(job)) return true;
    // A job that is on its way keeps its place. Any other was removed, put off, or taken by another worker.
    if (isQueued(await job?.getState())) return false;
    await this.lines.leave(jobId, reason);
    // A worker may have parked it meanwhile, in the place that is now gone.
    return job !== undefined && (await promote(await this.queue.getJob(jobId)));
  }

  private async sweepUntilClosed(): Promise<void> {
    while (!this.queue.closing) {
      await this.inBackground(async () => {
        const overdue = await this.lines.sweep(this.attended.all().map(({ jobId }) => jobId));
        await Promise.all(overdue.map((jobId) => this.recall(jobId, 'overdue')));
      });
      await pause(SWEEP_MS, undefined, false);
    }
  }
}

function ignore(): void {}
