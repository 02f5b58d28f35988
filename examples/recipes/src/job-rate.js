const JOBS_PER_SECOND = 20;

/**
 * Adds a rate limit that counts only the jobs that have their permits.
 * @typedef {(work: (signal: AbortSignal) => unknown, waitMs: number) => Promise<unknown>} Limiter
 * @param {import('holdfast').Holdfast} holdfast
 * @param {Limiter} limit
 * @returns {Limiter}
 */
export function withRateLimit(holdfast, limit) {
  const starts = holdfast.semaphore('job-starts', { limit: JOBS_PER_SECOND, minHoldMs: 1_000 });
  return (work, waitMs) =>
    limit(async (signal) => {
      await starts.use(() => {}, { signal });
      return work(signal);
    }, waitMs);
}
