import { argumentError } from '../errors.ts';
import { HoldfastLocks } from '../holdfast-locks.ts';
import { shown } from '../options.ts';

/** Catches a Redis client that is passed instead of the Holdfast instance. */
export function checkInstance(holdfast: unknown): void {
  if (!(holdfast instanceof HoldfastLocks))
    throw argumentError(`holdfast: expected the result of new Holdfast(client), got ${shown(holdfast)}`);
}
