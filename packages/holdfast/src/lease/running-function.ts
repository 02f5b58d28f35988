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

/** Call this once the function's leases are released, so that `close()` waits for that too. */
export function endFunction(holds: readonly Hold[], work: Work): void {
  for (const hold of holds) hold.functions--;
  (holds[0] as Hold).session.running.end(work);
}
