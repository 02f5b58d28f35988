import { DelayedError, type Job, type Processor } from 'bullmq';
import { AcquireTimeoutError } from 'holdfast';

const RETRY_MS = 500;

type Limiter = (work: (signal: AbortSignal) => unknown, waitMs: number) => Promise<unknown>;

/** A BullMQ processor that runs a job if its permits are free, and otherwise postpones it. */
export function limited(
  limiterOfJob: (job: Job) => Promise<Limiter>,
  work: (job: Job, signal: AbortSignal) => unknown,
): Processor {
  return async (job, token) => {
    const limit = await limiterOfJob(job);
    let run: Promise<unknown> | undefined;
    try {
      await limit((signal) => {
        run = Promise.resolve().then(() => work(job, signal));
        return run.catch((error) => {
          if (signal.aborted && signal.reason.reason !== 'max-hold') run = undefined; // it lost its permits
          throw error;
        });
      }, 0);
    } catch (error) {
      if (!run && !(error instanceof AcquireTimeoutError)) console.error(error); // not the job's fault
    }
    if (run) return run; // a job that succeeded must not be retried, even if it lost its permits
    await job.moveToDelayed(Date.now() + Math.round(RETRY_MS * (1 + Math.random())), token);
    throw new DelayedError();
  };
}
