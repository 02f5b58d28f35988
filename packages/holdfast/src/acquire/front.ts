/** Chooses the waiters that poll on behalf of all waiters of a `Poller`. */
import { passedIn } from '../protocol/holder-id.ts';
import type { Waiter } from './waiter.ts';

/**
 * Returns, in their order, the first waiter, any upgrade, and the first with each other limit, since only its
 * own poll passes that limit to a semaphore.
 *
 * The highest `limitVersion` counts as a limit of its own. Once that has reached the server, all lower versions
 * store nothing and are treated alike (`lua/parts/semaphore/limit-rule.lua`), so they count as one.
 */
export function frontOf(waiters: Iterable<Waiter>): Set<Waiter> {
  const candidates = [...firstOfEach(waiters, ({ claim }) => claim.limitPart)];
  const highest = candidates.reduce((max, one) => Math.max(max, passedBy(one).limitVersion ?? 0), 0);
  return firstOfEach(candidates, (waiter) => {
    const { limit, limitVersion = highest } = passedBy(waiter);
    return limitVersion < highest ? limit : waiter.claim.limitPart;
  });
}

const passedBy = ({ claim }: Waiter) => passedIn(claim.limitPart ?? '');

/** The first waiter of each group, and those that go first. */
function firstOfEach(waiters: Iterable<Waiter>, groupOf: (waiter: Waiter) => unknown): Set<Waiter> {
  const groups = new Set<unknown>();
  const chosen = new Set<Waiter>();
  for (const waiter of waiters) {
    const group = groupOf(waiter);
    if (!groups.has(group) || waiter.target.goesFirst) chosen.add(waiter);
    groups.add(group);
  }
  return chosen;
}
