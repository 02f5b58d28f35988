/** Example: `SET key 1 NX PX 30000`. */
import { identity, plain, type Value } from '../../analysis/values/value.ts';
import { groupBy } from '../../multimap.ts';
import { releasesOf } from '../deletes.ts';
import { acquireWith } from '../fixes.ts';
import { type Rule, violation } from '../rule.ts';
import { clockOf } from '../timeout.ts';

export const noOwner: Rule = {
  title: 'All holders write the same value',
  why: 'Without a unique token, a release cannot verify that it owns the lock.',
  fix: (client, ttl) =>
    `write a new random token each time, and release with that token: ${acquireWith(client, ttl)}`,
  shown: { step: '11', scenario: 'all clients write the same value' },
  needsExpiry: true,
  checkLock(lock) {
    const { acquire, won } = lock;
    const isShared = groupBy(won, ({ entry }) => entry).some((holds) =>
      holds.every((hold) => isConstantValue(hold.acquire.value, hold.acquire.key)),
    );
    return isShared && !clockOf(lock) && releasesOf(lock).length > 0 ? [violation('no-owner', acquire)] : [];
  },
};

/** Whether every holder of this key writes the same value. */
function isConstantValue(given: Value, key: string): boolean {
  const value = plain(given);
  if (value.is === 'constant') return value.value !== null;
  if (value.is === 'text') return value.parts.every((part) => isConstantValue(part, key));
  return value.is === 'unknown' && key.includes(identity(value));
}
