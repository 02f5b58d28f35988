import type { Holdfast } from 'holdfast';

const JOBS_PER_SECOND = 20;
const limitVersion = 1; // raise it whenever you change JOBS_PER_SECOND

type Limiter = (
  work: (signal: AbortSignal) => unknown,
  waitMs: number,
) => Promise<unknown>;

export function withRateLimit(holdfast: Holdfast, limit: Limiter): Limiter {
  const starts = holdfast.semaphore('job-starts', {
    limit: JOBS_PER_SECOND,
    limitVersion,
    minHoldMs: 1_000,
  });
  return (work, waitMs) =>
    limit(async (signal) => {
      await starts.use(() => {}, { signal });
      return work(signal);
    }, waitMs);
}
