import { type HoldfastLocks, internalsOf } from '../holdfast-locks.ts';
import { withoutWaits } from '../inspect/waits-for.ts';

/**
 * Makes the inspections of an instance leave out what the holders wait for. That takes two further scripts for
 * each held lock, which a list that does not show it can save.
 * @param holdfast a `Holdfast`. The CLI knows that class by its published types, whose private fields differ
 */
export function omitWaits(holdfast: object): void {
  withoutWaits.add(internalsOf(holdfast as HoldfastLocks).context.session);
}
