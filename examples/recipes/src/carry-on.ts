import { ConnectionError, type Holdfast, QuorumError, ServerRefusedError } from 'holdfast';

const MAX_OUTAGE_MS = 500;
const MAX_HOLD_MS = 20_000;
const REDIS_FAULTS = [ConnectionError, ServerRefusedError, QuorumError];

/** Runs `work` once: under the lock if Redis is available, and otherwise without it. */
export async function withLockIfPossible<T>(
  holdfast: Holdfast,
  name: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const lock = holdfast.lock(name, { waitMs: 30_000, maxOutageMs: MAX_OUTAGE_MS, maxHoldMs: MAX_HOLD_MS });
  const start = async () => work(AbortSignal.timeout(MAX_HOLD_MS));
  let run: Promise<T> | undefined;
  try {
    await lock.use(() => {
      run = start();
      return run;
    });
  } catch (error) {
    if (run) return run; // the work has run, so its own result or error counts
    if (!REDIS_FAULTS.some((fault) => error instanceof fault)) throw error;
    console.warn(`The lock is unavailable, so the work runs without it: ${error}`);
  }
  return run ?? start();
}
