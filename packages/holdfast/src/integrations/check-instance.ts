import { HoldfastLocks } from '../holdfast-locks.ts';
import { shown } from '../options/values.ts';
import { argumentError } from '../util/argument-errors.ts';
import { otherCopyText } from '../util/messages.ts';

/**
 * Checks the `holdfast` argument of an integration. It explains two likely mistakes: passing the Redis
 * client, and passing an instance that another copy of this package has created.
 */
export function checkInstance(holdfast: unknown): void {
  if (holdfast instanceof HoldfastLocks) return;
  const isInstance = ['lock', 'on', 'close'].every((name) => typeof Object(holdfast)[name] === 'function');
  throw argumentError(
    isInstance
      ? otherCopyText('holdfast: this instance')
      : `holdfast: expected the result of new Holdfast(client, options), got ${shown(holdfast)}`,
  );
}
