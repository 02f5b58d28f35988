/** How the permits of a semaphore expire. The cleanup of a rate limit beside a counter does not count. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import { type Event, isOneOf } from '../analysis/values/event.ts';
import { contains } from '../analysis/values/value.ts';
import { onKeyOf, type Site } from './classify-permits.ts';
import { sameKey } from './hold.ts';
import { locationId, locationOf } from './location.ts';
import { type Change, isChange, isLimitOn, type Use } from './permit-use.ts';
import { isClientClock } from './timeout.ts';

export const isCleanup = ({ what }: Event): boolean => what === 'clock' || what === 'clean';

/**
 * Keeps the checks of a holder's age only if the holders are then removed or counted, as opposed to listed in a
 * status report. Takes the paths of one entry point.
 */
export function withSweeps(paths: readonly Path[]): readonly Path[] {
  const isAge = (event: Event): boolean => event.what === 'clock' && event.ofItem === true;
  const decides = (check: Event, at: number, events: readonly Event[]): boolean =>
    isAge(check) &&
    events.slice(at).some(({ what, key }) => key === check.key && isOneOf(what, 'leave', 'limit', 'enter'));
  const sweeps = new Set(paths.flatMap(({ events }) => events.filter(decides)).map(locationId));
  return paths.map((path) => ({
    ...path,
    events: path.events.filter((event) => !isAge(event) || sweeps.has(locationId(event))),
  }));
}

/** The events of all entry points that reach the site. */
const contextOf = (site: Site): Event[] => [...new Set(site.map((use) => use.context))].flat();

const pathsOf = (site: Site): (readonly Event[])[] =>
  [...new Set(site.map(({ siblings }) => siblings))].flat().map(({ events }) => events);

/** The events on its key or in its function, since a fair semaphore keeps its permits in two sorted sets. */
export function relatedTo(site: Site): Event[] {
  const [onKey, { fn }] = [onKeyOf(site), locationOf(site[0].change).scope];
  return contextOf(site).filter((event) => onKey(event) || locationOf(event).scope.fn === fn);
}

export const leavesSortedSet = (event: Event): boolean => event.what === 'leave' && event.how === 'zrem';

/** Takes the cleanups and the ZREMs of the whole project. */
export function prunesOf(site: Site, cleanups: readonly Event[], leaves: readonly Event[]): Event[] {
  const [onKey, [{ change }]] = [onKeyOf(site), site];
  // A deadline by the server's clock has the key that it frees.
  const local = relatedTo(site).filter(
    (event) => isCleanup(event) && (event.what === 'clean' || isClientClock(event) || onKey(event)),
  );
  if (change.how !== 'counter') return local.length > 0 ? local : cleanups.filter(onKey);
  const paths = pathsOf(site);
  return local.filter((cleanup) => {
    const own = paths.filter((path) => path.includes(cleanup));
    if (prunesWindow(cleanup, own.flat(), leaves)) return false;
    if (own.some((path) => takesPermit(path, change))) return true;
    // In another branch, it has to reset the counter.
    return own.some((path) => {
      const later = path.slice(path.indexOf(cleanup)).filter(onKey);
      return later.some(resets) && !later.some(keepsTimes);
    });
  });
}

const takesPermit = (path: readonly Event[], change: Change): boolean =>
  path.some((event) => isCount(event) && locationId(event) === locationId(change));

/** The sorted set is a rate limit's window: it has a limit of its own, and nobody leaves it. */
function prunesWindow({ key, ofScores }: Event, events: readonly Event[], leaves: readonly Event[]): boolean {
  return (
    ofScores === true &&
    events.some((event) => isLimitOn(event, key) && !event.withZero) &&
    !leaves.some((event) => sameKey(event.key, key))
  );
}

const resets = (event: Event): boolean => isOneOf(event.what, 'delete', 'write', 'swap') || isChange(event);

const isCount = (event: Event): event is Change => isChange(event) && event.how === 'counter';

/** On a counter's key, this is another use of it, since a key has one type. */
function keepsTimes(event: Event): boolean {
  if (event.what === 'write' || event.what === 'swap') return contains(event.value, 'clock');
  return event.ofScores === true || (event.what === 'enter' && event.how === 'scores');
}

/** It adds to a sorted set that nobody leaves, in a key that another branch uses as a counter. */
export function isRateLimit(use: Use, leaves: readonly Event[]): boolean {
  const { change, context } = use;
  return (
    change.how === 'scores' &&
    context.some((event) => event.key === change.key && isCount(event)) &&
    !leaves.some(onKeyOf([use]))
  );
}

/** The commands that give the key as a whole an expiry. */
export function expiriesOf(site: Site): Event[] {
  const [onKey, [{ change }]] = [onKeyOf(site), site];
  const expires = (event: Event): boolean =>
    (event.what === 'expire' || (event.what === 'write' && event.timeout === 'yes')) && onKey(event);
  const others =
    change.how === 'counter'
      ? pathsOf(site)
          .filter((path) => takesPermit(path, change) || !path.filter(onKey).some(keepsTimes))
          .flat()
      : contextOf(site);
  return [...site.flatMap((use) => (use.change.expiry ? use.change : [])), ...others.filter(expires)];
}
