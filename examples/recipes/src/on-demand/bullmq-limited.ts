import { DelayedError, type Job, type Processor } from 'bullmq';
import { AcquireTimeoutError, type LeaseLostError } from 'holdfast';

const RETRY_MS = 500;

type Limiter = (
  work: (signal: AbortSignal) => unknown,
  waitMs: number,
) => Promise<unknown>;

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
      const loss: LeaseLostError | undefined = permits?.reason;
      const wasInterrupted = loss && loss.reason !== 'max-hold';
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
