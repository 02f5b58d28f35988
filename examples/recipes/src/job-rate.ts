import type { Holdfast } from 'holdfast';

const JOBS_PER_SECOND = 20;

type Limiter = (
  work: (signal: AbortSignal) => unknown,
  waitMs: number,
) => Promise<unknown>;

export function withRateLimit(holdfast: Holdfast, limit: Limiter): Limiter {
  const starts = holdfast.semaphore('job-starts', {
    limit: JOBS_PER_SECOND,
    minHoldMs: 1_000,
  });
  return (work, waitMs) =>
    limit(async (signal) => {
      await starts.use(() => {}, { signal });
      return work(signal);
    }, waitMs);
}
