import type { Lock } from 'holdfast';

const HOLD_MS = 60_000;

/** Takes or prolongs a user's lock. False means that another user has it. */
export async function holdFor(lock: Lock, user: string): Promise<boolean> {
  const lease = await lock.tryAcquire({ identifier: user, ttlMs: HOLD_MS });
  lease?.detach(); // it now lasts for HOLD_MS, even if this process dies
  return lease !== undefined;
}
