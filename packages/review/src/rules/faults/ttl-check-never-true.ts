/** Example: `if not conn.ttl(key): conn.expire(key, 30)`. */

import { groupBy } from '../../multimap.ts';
import { atomicAcquire } from '../fixes.ts';
import type { Hold } from '../hold.ts';
import { type Rule, type Violation, violation } from '../rule.ts';

export const ttlCheckNeverTrue: Rule = {
  title: 'The check for a missing expiry is never true',
  why: 'TTL returns -1 for a key without an expiry. This check treats that as a valid TTL, so the repair never runs.',
  fix: (client, ttl) => `remove the repair, and ${atomicAcquire(client, ttl)}`,
  shown: { step: '2', scenario: 'repaired if “not ttl”' },
  checkLock: ({ holds }) => groupBy(holds, ({ entry }) => entry).flatMap(unreachableRepairs),
};

/**
 * Takes the holds of one entry point. Each operand of `not ttl or ttl == -1` has a path of its own, so a check is
 * a bug only if no other path sends the same command for a key without an expiry.
 */
function unreachableRepairs(holds: readonly Hold[]): Violation[] {
  const all = holds.flatMap(({ got, repairs }) => repairs.map((repair) => ({ ...repair, got })));
  return groupBy(all, ({ got, command }) => `${got} ${command.what} ${command.key}`)
    .filter((alternatives) => !alternatives.some(({ runsIfEndless }) => runsIfEndless))
    .flat()
    .filter(({ check }) => check.never)
    .map(({ check }) => violation('ttl-check-never-true', check));
}
