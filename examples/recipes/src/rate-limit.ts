import type { Holdfast } from 'holdfast';

const WINDOW_MS = 1_000;
const MAX_HOLD_MS = 30_000; // well above your slowest call

/** Waits until the API allows another call: at most five in any second, across all processes. */
export async function rateLimited<T>(
  holdfast: Holdfast,
  call: (signal: AbortSignal) => Promise<T>,
  signal?: AbortSignal, // cancels the wait
): Promise<T> {
  const calls = holdfast.semaphore('crm:calls', { limit: 5, minHoldMs: WINDOW_MS, minHoldFrom: 'release' });
  let run: Promise<T> | undefined;
  const start = () => {
    run = call(AbortSignal.timeout(MAX_HOLD_MS));
    return run;
  };
  try {
    return await calls.use(start, { waitMs: Infinity, maxHoldMs: MAX_HOLD_MS, signal });
  } catch (error) {
    if (run) return run; // the call was made, so its own result counts, even if the permit was lost
    throw error;
  }
}
