import { type HoldfastLocks, internalsOf } from '../holdfast-locks.ts';
import { withoutWaits } from '../inspect/waits-for.ts';

/**
 * Makes the inspections of an instance leave out what the holders wait for. That takes two further scripts for
 * each held lock, which a list that does not show it can save.
 */
export function omitWaits(holdfast: HoldfastLocks): void {
  withoutWaits.add(internalsOf(holdfast).context.session);
}
