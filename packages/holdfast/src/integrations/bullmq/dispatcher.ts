/**
 * Keeps the lines of one queue moving: it promotes the jobs that become due, and sweeps once a second.
 *
 * A sweep extends the deadlines of the jobs that this process attends to, and checks the jobs whose deadline
 * has passed. That repairs whatever a crash or a failed command has left half done, so nothing else retries.
 */
import type { Queue } from 'bullmq';
import { inRootContext } from '../../util/background.ts';
import { pause } from '../../util/deadline.ts';
import { type Registered, Registry } from '../../util/registry.ts';
import { Lines, type Sweep } from './lines.ts';
import { isParked, promote } from './parking.ts';

const SWEEP_MS = 1_000;

export class Dispatcher {
  readonly queue: Queue;
  readonly lines: Lines;
  /**
   * The jobs that this process has parked without being able to tell the lines. Its sweep checks them whether
   * or not they have a deadline. This is needed only because the sweep of 4.0 deletes that of a fetched job.
   */
  readonly unconfirmed = new Set<string>();
  private readonly attended = new Registry<Registered & { readonly jobId: string }>();
  private lastSweep: Sweep = { missed: [], promoted: [], next: [] };

  constructor(queue: Queue) {
    this.queue = queue;
    this.lines = new Lines(queue, (jobId, delay) => void this.inBackground(() => this.onDue(jobId, delay)));
    void this.inBackground(() => this.sweepUntilClosed());
  }

  /** Promotes and expedites a job for whose permits nobody waits any more. Resolves with whether it has. */
  async resume(jobId: string, purpose: 'resume' | 'sweep' = 'resume'): Promise<boolean> {
    const { state } = await this.lines.check(jobId, purpose);
    const isPromoted = state === 'parked' && (await promote(this.queue, jobId));
    if (isPromoted) await this.lines.expedite(jobId);
    return isPromoted;
  }

  /** Extends the job's deadline until `work` has settled. */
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

  /** The job is not expedited yet, or long lines would keep new jobs from the workers. */
  private async onDue(jobId: string, delay: number): Promise<void> {
    if (!(isParked(jobId, delay) && (await promote(this.queue, jobId)))) await this.resume(jobId);
  }

  private async sweepUntilClosed(): Promise<void> {
    while (!this.queue.closing) {
      await this.inBackground(() => this.sweep());
      await pause(SWEEP_MS, undefined, false);
    }
  }

  private async sweep(): Promise<void> {
    const sweep = await this.lines.sweep(this.attended.all().map(({ jobId }) => jobId));
    const owed = owedExpediting(this.lastSweep, sweep);
    this.lastSweep = sweep;
    const resume = async (jobId: string) => {
      await this.resume(jobId, 'sweep');
      this.unconfirmed.delete(jobId);
    };
    await Promise.all([
      ...owed.toReversed().map((jobId) => this.lines.expedite(jobId)),
      ...[...this.unconfirmed.union(new Set(sweep.missed))].map(resume),
    ]);
  }
}

/**
 * Each new job that `locked` gets expedites a promoted one. If new jobs have left the queue since the last
 * sweep and none has done so, they went to another processor. This returns a promoted job for each of them.
 */
function owedExpediting(last: Sweep, { promoted, next }: Sweep): readonly string[] {
  if (promoted[0] !== last.promoted[0] || next.length === 0) return [];
  const fetched = last.next.findIndex((jobId) => next.includes(jobId));
  return promoted.slice(0, fetched < 0 ? last.next.length : fetched);
}

function ignore(): void {}
