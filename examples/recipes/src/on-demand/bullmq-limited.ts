import { DelayedError, type Job, type Processor } from 'bullmq';
import { AcquireTimeoutError } from 'holdfast';

const RETRY_MS = 500;

type Limiter = (
  work: (signal: AbortSignal) => unknown,
  waitMs: number,
) => Promise<unknown>;

/** A BullMQ processor that runs a job if its permits are free, and otherwise postpones it. */
export function limited(
  limiterOfJob: (job: Job) => Promise<Limiter>,
  work: (job: Job, signal: AbortSignal) => unknown,
): Processor {
  return async (job, token) => {
    const limit = await limiterOfJob(job);
    let permits: AbortSignal | undefined; // set once the job has started
    try {
      return await limit((signal) => {
        permits = signal;
        return work(job, signal);
      }, 0);
    } catch (error) {
      const wasInterrupted =
        permits?.aborted && permits.reason.reason !== 'max-hold';
      if (permits && !wasInterrupted) throw error; // the job itself has failed
      if (!(error instanceof AcquireTimeoutError)) console.error(error);
    }
    await job.moveToDelayed(
      Date.now() + Math.round(RETRY_MS * (1 + Math.random())),
      token,
    );
    throw new DelayedError();
  };
}
