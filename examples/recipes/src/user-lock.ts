import type { Lock } from 'holdfast';

const HOLD_MS = 60_000;

/** Takes or prolongs a user's lock, on any replica. Resolves with false if somebody else has it. */
export async function holdFor(lock: Lock, user: string): Promise<boolean> {
  const lease = await lock.tryAcquire({ identifier: user, ttlMs: HOLD_MS });
  lease?.detach(); // it now lasts for HOLD_MS, whatever happens to this process
  return lease !== undefined;
}
