import { DelayedError } from 'bullmq';
import { AcquireTimeoutError } from 'holdfast';

const RETRY_MS = 500;

/**
 * A BullMQ processor that runs a job if its permits are free, and otherwise postpones it.
 * @typedef {(work: (signal: AbortSignal) => unknown, waitMs: number) => Promise<unknown>} Limiter
 * @param {(job: import('bullmq').Job) => Promise<Limiter>} limiterOfJob
 * @param {(job: import('bullmq').Job, signal: AbortSignal) => unknown} work
 * @returns {import('bullmq').Processor}
 */
export const limited = (limiterOfJob, work) => async (job, token) => {
  const limit = await limiterOfJob(job);
  /** @type {Promise<unknown> | undefined} */
  let run;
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
