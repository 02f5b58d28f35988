import type { Holdfast } from 'holdfast';

const WINDOW_MS = 1_000;
const TIMEOUT_MS = 25_000; // well above your slowest call
const MAX_HOLD_MS = 30_000; // for a call that ignores its timeout

/** Waits until the API allows another call: at most five in any second, across all processes. */
export async function rateLimited<T>(
  holdfast: Holdfast,
  call: (signal: AbortSignal) => Promise<T>,
  signal?: AbortSignal, // cancels the wait
): Promise<T> {
  const calls = holdfast.semaphore('crm:calls', { limit: 5, minHoldMs: WINDOW_MS, minHoldFrom: 'release' });
  const options = { waitMs: Infinity, maxHoldMs: MAX_HOLD_MS, keepResult: true, signal };
  return await calls.use(() => call(AbortSignal.timeout(TIMEOUT_MS)), options);
}
