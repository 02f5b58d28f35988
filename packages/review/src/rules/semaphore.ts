/** Finds the semaphores, and collects what the rules need to know about each. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import type { Event } from '../analysis/values/event.ts';
import { groupBy } from '../multimap.ts';
import type { Timeout } from '../timeout.ts';
import { ADMISSION, words } from '../vocabulary.ts';
import { confidenceIn, mayAcquire, onKeyOf, type Site } from './classify-permits.ts';
import type { Confidence } from './fault.ts';
import { framesOf, locationId, locationOf } from './location.ts';
import type { Attempts } from './lock.ts';
import { attemptsOf, type Entry, type Outage } from './permit-attempts.ts';
import { isChange, isLimitOn, isPush, type Use, undoes, usesOf } from './permit-use.ts';
import { isClientClock } from './timeout.ts';

export interface Semaphore extends Attempts {
  readonly uses: readonly Use[];
  /** The events that remove expired permits, by the client's clock (`clock`) or the server's (`clean`). */
  readonly prunes: readonly Event[];
  /** `file:line` of each SET NX whose winner fills the list of permits. */
  readonly initialisers: readonly string[];
  /** The code removes stale holders one by one, on a condition that is not checked. */
  readonly sweeps: boolean;
  /** Some code returns a permit to the same key, and not only to one that names suggest. */
  readonly isReturned: boolean;
  readonly sure: Confidence;
  readonly timeout: Timeout;
  /** See `Verdict`. */
  readonly covers: readonly string[];
}

export function semaphoresOf(paths: readonly Path[], inOutage: Outage): Semaphore[] {
  const byEntry = groupBy(paths, ({ entry }) => entry);
  const uses = byEntry.flatMap(usesOf);
  const checkers = byEntry.flatMap(asChecker);
  const changes = groupBy(uses, ({ change }) => `${locationId(change)} ${change.key}`).map(
    ([{ change }]) => change,
  );
  const cleanups = [
    ...new Set(
      paths.flatMap(({ events }) => events.filter(({ what }) => what === 'clock' || what === 'clean')),
    ),
  ];
  const sites = groupBy(
    uses.filter(({ change }) => mayAcquire(change)),
    ({ change }) => locationId(change),
  );
  return sites.flatMap((all): Semaphore[] => {
    const [first, ...others] = all.filter(({ limited }) => limited);
    const site: Site = first ? [first, ...others] : all;
    const [{ change }] = site;
    const onKey = onKeyOf(site);
    const mayBeCheckedElsewhere = first === undefined && (change.what === 'enter' || isPush(change));
    const checks = mayBeCheckedElsewhere ? checkers.filter(({ event }) => onKey(event)) : [];
    const sure =
      first || checks.length > 0
        ? confidenceIn(
            site,
            changes,
            checks.map(({ event }) => event),
          )
        : undefined;
    if (sure === undefined) return [];

    // A fair semaphore expires its permits in one sorted set and ranks them in another.
    const context = [...new Set(site.map((use) => use.context))].flat();
    const related = context.filter(
      (event) => onKey(event) || locationOf(event).scope.fn === locationOf(change).scope.fn,
    );
    const local = related.filter(
      (event) => event.what === 'clean' || isClientClock(event) || (event.what === 'clock' && onKey(event)),
    );
    const prunes = local.length > 0 || change.how === 'counter' ? local : cleanups.filter(onKey);
    const entries = groupBy(site, ({ siblings }) => siblings).map(
      ([use]): Entry => ({ paths: use.siblings, event: use.change }),
    );
    const expires =
      prunes.length > 0 ||
      site.some((use) => use.change.expiry !== undefined) ||
      context.some(
        (event) =>
          (event.what === 'expire' || (event.what === 'write' && event.timeout === 'yes')) && onKey(event),
      );
    return [
      {
        ...attemptsOf(change, [...entries, ...checks], prunes.length > 0, inOutage),
        uses: site,
        prunes,
        sweeps:
          prunes.length === 0 &&
          change.how === 'members' &&
          uses.some((use) => use.change.what === 'leave' && onKey(use.change) && isSweep(use)),
        initialisers:
          change.how === 'permits'
            ? uses.filter((use) => isPush(use.change) && onKey(use.change)).flatMap(acquiresBefore)
            : [],
        isReturned:
          site.some(({ returned }) => returned) ||
          changes.some((other) => undoes(other, change) && onKey(other)),
        sure,
        timeout: expires ? 'yes' : 'no',
        covers: [...related.filter(isChange), ...changes.filter(onKey)].flatMap(framesOf),
      },
    ];
  });
}

/** `canStart()`: an entry point that compares a size with a limit, and leaves the change to its caller. */
function asChecker(paths: readonly [Path, ...Path[]]): Entry[] {
  if (!ADMISSION.test(words(paths[0].entry.name))) return [];
  const events = paths.flatMap((path) => path.events);
  return groupBy(events, ({ key }) => key)
    .filter((own) => !own.some(isChange))
    .flatMap((own) => own.find((event) => isLimitOn(event, event.key) && !event.withZero) ?? [])
    .map((event) => ({ paths, event }));
}

/** A removal that comes before an addition, or is in a function that is named after stale entries. */
function isSweep({ path, change }: Use): boolean {
  return (
    /\b(stale|expired|dead|prune|reap|sweep)\b/.test(words(locationOf(change).function)) ||
    (!change.failed && path.events.some(({ what, key }) => what === 'enter' && key === change.key))
  );
}

function acquiresBefore({ path: { events }, change }: Use): string[] {
  return events
    .slice(0, events.indexOf(change))
    .filter((event) => event.what === 'acquire' && event.got === 'yes')
    .map(locationId);
}
