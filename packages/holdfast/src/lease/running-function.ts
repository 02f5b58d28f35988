/**
 * Records that a function of the user's runs under some holds. A drain waits for the function even if its
 * leases are lost, and `close()` leaves their release to it.
 */
import type { Work } from '../session/locked-work.ts';
import type { Hold } from './hold.ts';

/** @param holds at least one */
export function beginFunction(holds: readonly Hold[]): Work {
  for (const hold of holds) hold.functions++;
  return (holds[0] as Hold).session.running.begin(holds.map(({ target }) => target.name));
}

/**
 * Call this if the function has settled, and the library has more to do before the release. A loss from now
 * on has nothing to stop, so it leaves no cooldown. That does not apply if a lease has already ended, even
 * unnoticed.
 */
export function markIdle(holds: readonly Hold[]): void {
  if (holds.every((hold) => hold.remainingMs() > 0)) for (const hold of holds) hold.isIdle = true;
}

/** Call this once the function's leases are released, so that `close()` waits for that too. */
export function endFunction(holds: readonly Hold[], work: Work): void {
  for (const hold of holds) hold.functions--;
  (holds[0] as Hold).session.running.end(work);
}
