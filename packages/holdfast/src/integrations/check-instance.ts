import { HoldfastLocks } from '../holdfast-locks.ts';
import { shown } from '../options/values.ts';
import { argumentError } from '../util/argument-errors.ts';
import { otherCopyText } from '../util/messages.ts';

/** Catches a Redis client that is passed instead of the instance, and an instance of another copy. */
export function checkInstance(holdfast: unknown): void {
  if (holdfast instanceof HoldfastLocks) return;
  const isInstance = ['lock', 'on', 'close'].every((name) => typeof Object(holdfast)[name] === 'function');
  throw argumentError(
    isInstance
      ? otherCopyText('holdfast: this instance')
      : `holdfast: expected the result of new Holdfast(client), got ${shown(holdfast)}`,
  );
}
