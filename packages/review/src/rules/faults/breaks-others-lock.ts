/** Example: `if (!(await lock())) { await redis.del(key); await lock() }`. */

import { isOneOf } from '../../analysis/values/event.ts';
import { FORCED, RENEW, words } from '../../vocabulary.ts';
import { deletesWhenRefused } from '../deletes.ts';
import { acquireWith } from '../fixes.ts';
import type { Hold } from '../hold.ts';
import { locationOf } from '../location.ts';
import { type Rule, type Violation, violation } from '../rule.ts';

export const breaksOthersLock: Rule = {
  title: 'A contender force-deletes the lock',
  why: 'The holder may still be running, so two processes enter the critical section.',
  fix: (client, ttl) =>
    `wait instead, and let the TTL free a crashed holder's lock: ${acquireWith(client, ttl)}`,
  shown: { step: '11', scenario: 'a contender deletes the lock' },
  checkLock: (lock) => [
    ...deletesWhenRefused(lock).filter(({ fault }) => fault === 'breaks-others-lock'),
    ...deletesFirst(lock.holds.filter(({ entry }) => entry === locationOf(lock.acquire).scope.fn)),
  ],
};

/**
 * The function makes sure that the key is gone before it acquires it, whoever holds it. A delete that depends on
 * anything but the key's existence may be a deliberate takeover. Takes the holds of one entry point.
 */
function deletesFirst(holds: readonly Hold[]): Violation[] {
  const histories = holds
    .map(({ before }) => before)
    .filter((before) => !before.some(({ what }) => what === 'acquire'));
  const isAlwaysGone = histories.every(
    (before) =>
      before.every(({ what }) => isOneOf(what, 'read', 'present', 'absent', 'delete')) &&
      before.some(({ what }) => what === 'delete' || what === 'absent'),
  );
  const deleted = histories.flat().find(({ what }) => what === 'delete');
  if (!isAlwaysGone || deleted === undefined) return [];
  const { scope, function: name } = locationOf(deleted);
  if (scope.fn !== holds[0]?.entry || FORCED.test(words(name)) || RENEW.test(words(name))) return [];
  return [{ ...violation('breaks-others-lock', deleted), inferred: true }];
}
