/** A semaphore may create its counter with `SET key 1`, which then is no lock. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import type { Event } from '../analysis/values/event.ts';
import { identity, type Value } from '../analysis/values/value.ts';
import { groupBy } from '../multimap.ts';
import { sameKey } from './hold.ts';
import { type Change, isChange, isLimitOn, undoes } from './permit-use.ts';

/**
 * Rewrites that SET as the change that the other paths make to the counter.
 * @param paths those of one entry point
 * @param changes those of all entry points. A count that nothing undoes may be a lock's count of refusals.
 */
export function withCounterStarts(paths: readonly Path[], changes: readonly Change[]): readonly Path[] {
  const isReturned = (take: Change): boolean =>
    changes.some((one) => undoes(one, take) && sameKey(one.key, take.key));
  const takes = new Map(
    paths
      .flatMap(limitedChanges)
      .filter(isReturned)
      .map((change) => [change.key, change]),
  );
  if (takes.size === 0) return paths;
  return paths.map((path) => ({
    ...path,
    events: path.events.flatMap((event, at): Event[] => {
      const take = takes.get(event.key);
      if (take === undefined || !mayCreate(event, path.events.slice(0, at))) return [event];
      if (event.what === 'acquire' && event.got !== 'yes') return [];
      const next = path.events.slice(at + 1).find((one) => one.key === event.key && isChange(one));
      // `SET key 0` before the increment takes no permit itself.
      if (next?.what === take.what) return event.expiry ? [{ ...event, what: 'write', timeout: 'yes' }] : [];
      return [{ ...take, failed: event.failed, expiry: event.expiry }];
    }),
  }));
}

type Write = Extract<Event, { timeout: unknown }>;

function mayCreate(event: Event, before: readonly Event[]): event is Write {
  if (event.what === 'acquire') return isNumber(event.value);
  const last = before.findLast(({ key }) => key === event.key);
  return event.what === 'write' && isNumber(event.value) && last?.what === 'absent';
}

/** A weight or a limit may be unknown. */
const isNumber = (value: Value): boolean => value.is === 'unknown' || /^\d+$/.test(identity(value));

/** The changes of counters that depend on a limit. The count of a reentrant lock has none. */
function limitedChanges({ events }: Path): Change[] {
  return groupBy(events, ({ key }) => key).flatMap((own) => {
    const change = own.find(isChange);
    if (change?.how !== 'counter') return [];
    const before = own.slice(0, own.indexOf(change));
    if (before.some((one) => one.what === 'compare' && one.same)) return [];
    if (before.some((one) => one.what === 'write' || (one.what === 'acquire' && one.got === 'yes')))
      return [];
    const next = events
      .slice(events.indexOf(change) + 1)
      .find(({ what, key }) => what === 'work' || (key === change.key && what !== 'expire'));
    const isLimit = (one: Event | undefined): boolean =>
      one !== undefined &&
      isLimitOn(one, change.key) &&
      one.atomic === change.atomic &&
      (change.what === 'leave' || !one.withZero);
    return before.some(isLimit) || isLimit(next) ? [change] : [];
  });
}
