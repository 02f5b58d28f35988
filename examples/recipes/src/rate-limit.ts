import type { Holdfast } from 'holdfast';

const WINDOW_MS = 1_000;
const TIMEOUT_MS = 25_000; // well above your slowest call
const MAX_HOLD_MS = 30_000; // for a call that ignores its timeout

type Call<T> = (timeout: AbortSignal) => Promise<T>;

/** Starts at most five calls in any second, across all processes. `signal` cancels the wait. */
export async function rateLimited<T>(
  holdfast: Holdfast,
  call: Call<T>,
  signal?: AbortSignal,
): Promise<T> {
  async function start(timeout: AbortSignal) {
    const reply = call(timeout);
    reply.catch(() => {}); // it is awaited below, after the release
    return { reply };
  }
  const { reply } = await strictlyRateLimited(holdfast, start, signal);
  return await reply;
}

/** Counts each call until a second after it has ended. */
export function strictlyRateLimited<T>(
  holdfast: Holdfast,
  call: Call<T>,
  signal?: AbortSignal,
): Promise<T> {
  const calls = holdfast.semaphore('crm:calls', {
    limit: 5,
    minHoldMs: WINDOW_MS,
    minHoldFrom: 'release',
  });
  const options = {
    waitMs: Infinity,
    maxHoldMs: MAX_HOLD_MS,
    keepResult: true,
    signal,
  };
  return calls.use(() => call(AbortSignal.timeout(TIMEOUT_MS)), options);
}
