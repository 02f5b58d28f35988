/**
 * Gives all parts of an `all()` their cooldown if their time is up together. Their timers fire a moment
 * apart, so the function may stop at the first part's signal, and release the others as if it had finished.
 */
import type { Hold } from './hold.ts';
import { Lease } from './lease.ts';
import { cooldownOf } from './wrapper.ts';

/** A lease is renewed after a third of its ttl, so an older one is cut off from its server, or not renewed. */
const OVERDUE_AGE = 1 / 2;

/** Call this before the leases are released. A part whose own limit is not about to end it is left alone. */
export function coolDownTogether(leases: readonly Lease[]): void {
  const holds = leases.map(Lease.holdOf);
  const endedBy = (reason: Hold['lossReason']) => holds.filter(({ lossReason }) => lossReason === reason);
  const reachedMaxHolds = new Set(endedBy('max-hold').map(({ settings }) => settings.maxHoldMs));
  const reachedTtls = new Set(endedBy('expired').map(({ ttlMs }) => ttlMs));
  for (const lease of leases) {
    const hold = Lease.holdOf(lease);
    // The hold of a reentrant lock goes on if an outer call has it too.
    if (cooldownOf(hold.target) === 0 || !lease.isHeld || hold.leaseCount > 1) continue;
    if (reachedMaxHolds.has(hold.settings.maxHoldMs)) hold.markCutOff();
    else if (reachedTtls.has(hold.ttlMs) && hold.age > OVERDUE_AGE) hold.markLost('expired');
  }
}
