/** How the permits of a semaphore expire. A rate limit beside a counter has cleanups too, but not the counter's. */

import { type Event, isOneOf } from '../analysis/values/event.ts';
import { contains } from '../analysis/values/value.ts';
import { onKeyOf, type Site } from './classify-permits.ts';
import { locationId, locationOf } from './location.ts';
import { type Change, isChange, type Use, undoes } from './permit-use.ts';
import { isClientClock } from './timeout.ts';

export const isCleanup = ({ what }: Event): boolean => what === 'clock' || what === 'clean';

/** The events of all entry points that reach the site. */
const contextOf = (site: Site): Event[] => [...new Set(site.map((use) => use.context))].flat();

const pathsOf = (site: Site): (readonly Event[])[] =>
  [...new Set(site.map(({ siblings }) => siblings))].flat().map(({ events }) => events);

/** The events on its key or in its function: a fair semaphore expires its permits in one set and ranks them in another. */
export function relatedTo(site: Site): Event[] {
  const [onKey, { fn }] = [onKeyOf(site), locationOf(site[0].change).scope];
  return contextOf(site).filter((event) => onKey(event) || locationOf(event).scope.fn === fn);
}

/** @param cleanups those of the whole project */
export function prunesOf(site: Site, cleanups: readonly Event[]): Event[] {
  const [onKey, [{ change }]] = [onKeyOf(site), site];
  // A deadline by the server's clock has the key that it frees.
  const local = relatedTo(site).filter(
    (event) => isCleanup(event) && (event.what === 'clean' || isClientClock(event) || onKey(event)),
  );
  if (change.how !== 'counter') return local.length > 0 ? local : cleanups.filter(onKey);
  return local.filter((cleanup) =>
    pathsOf(site).some((path) => path.includes(cleanup) && expiresCounter(cleanup, path, change, onKey)),
  );
}

/** A counter has no scores, so a pruned set counts only if that corrects it. So does a clock in another branch. */
function expiresCounter(
  cleanup: Event,
  path: readonly Event[],
  change: Change,
  onKey: (event: Event) => boolean,
): boolean {
  const taken = path.findIndex((event) => isCount(event) && locationId(event) === locationId(change));
  if (taken >= 0 && !cleanup.ofScores) return true;
  const corrects = (event: Event): boolean => {
    if (isOneOf(event.what, 'write', 'swap')) return true;
    // Once the permit is taken, these are its release.
    const lowers = event.what === 'delete' || (isCount(event) && undoes(event, change));
    return lowers && (taken < 0 || path.indexOf(event) < taken);
  };
  const later = path.slice(path.indexOf(cleanup)).filter(onKey);
  return later.some(corrects) && !later.some(keepsTimes);
}

const isCount = (event: Event): event is Change => isChange(event) && event.how === 'counter';

/** On a counter's key, this is another use of it, since a key has one type. */
function keepsTimes(event: Event): boolean {
  if (event.what === 'write' || event.what === 'swap') return contains(event.value, 'clock');
  return event.ofScores === true || (event.what === 'enter' && event.how === 'scores');
}

/** It adds to a sorted set from which no member is removed, in a key that another branch uses as a counter. */
export function isRateLimit(use: Use, changes: readonly Change[]): boolean {
  const { change, context } = use;
  return (
    change.how === 'scores' &&
    context.some((event) => event.key === change.key && isCount(event)) &&
    !changes.filter(onKeyOf([use])).some(({ how }) => how === 'zrem')
  );
}

/** Whether the key as a whole gets an expiry. */
export function hasExpiry(site: Site): boolean {
  const onKey = onKeyOf(site);
  const expires = (event: Event): boolean =>
    (event.what === 'expire' || (event.what === 'write' && event.timeout === 'yes')) && onKey(event);
  if (site.some(({ change }) => change.expiry !== undefined)) return true;
  if (site[0].change.how !== 'counter') return contextOf(site).some(expires);
  return pathsOf(site).some(
    (path) => path.some(expires) && !path.some((event) => onKey(event) && keepsTimes(event)),
  );
}
