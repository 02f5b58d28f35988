import type { Holdfast } from 'holdfast';

const PER_WINDOW = 5;
const WINDOW_MS = 1_000;
const TIMEOUT_MS = 25_000; // well above your slowest call

export function strictlyRateLimited<T>(
  holdfast: Holdfast,
  call: (timeout: AbortSignal) => Promise<T>,
  signal?: AbortSignal, // cancels the wait
): Promise<T> {
  const calls = holdfast.semaphore('crm:calls', {
    limit: PER_WINDOW,
    minHoldMs: WINDOW_MS,
    minHoldFrom: 'release',
  });
  const options = { waitMs: Infinity, keepResult: true, signal };
  return calls.use(() => call(AbortSignal.timeout(TIMEOUT_MS)), options);
}
