/** Classifies the deletes of a lock's key, for the rules about releases. */
import { groupBy } from '../multimap.ts';
import type { Access, Hold } from './hold.ts';
import { inCommonCaller, locationId, locationOf } from './location.ts';
import type { Attempts, Lock } from './lock.ts';
import { mayBeSkipped } from './refusal.ts';
import { type Violation, violation } from './rule.ts';
import { clocksOf, isClientClock } from './timeout.ts';

/** The deletes by which a holder releases the lock. */
export function releasesOf(lock: Lock): Access[] {
  const { holds, won, elsewhere } = lock;
  // A release may also look at the server's clock, for example to keep the lock for a minimum time.
  const deadlines = new Set(clocksOf(lock));
  const isTakeover = ({ clock }: Access): boolean =>
    clock !== undefined && (isClientClock(clock) || deadlines.has(clock));
  // A release may ask "is it mine?" by trying to acquire again.
  const checked = holds
    .flatMap((hold) => hold.deletes)
    .filter((one) => (one.guard === 'compared' || one.guard === 'stale') && !isTakeover(one));
  return [...won.flatMap((hold) => hold.deletes), ...checked, ...elsewhere.deletes].filter(
    (one) => (!isTakeover(one) || one.guard === 'compared') && one.ttl === undefined,
  );
}

/** The releases without an atomic ownership check: each is a `blind-delete` or a `compare-then-delete`. */
export function unguardedReleases(lock: Lock): Violation[] {
  const { acquire, elsewhere } = lock;
  const violations: Violation[] = [];
  // The best guard counts: a helper that deletes looks blind when it is analysed without its caller.
  for (const site of groupBy(releasesOf(lock), ({ event }) => locationId(event))) {
    if (site.some(({ guard }) => guard === 'atomic') || site.every(({ guard }) => guard === 'unclear'))
      continue;
    const found = violation(
      site.some(({ guard }) => guard === 'compared') ? 'compare-then-delete' : 'blind-delete',
      site[0].event,
    );
    // In another file and on no path from the acquire, it may be maintenance code.
    const isApart =
      found.file !== locationOf(acquire).file && site.every((access) => elsewhere.deletes.includes(access));
    const inferred = isApart || (found.fault === 'blind-delete' && site.some((one) => one.mayBeChecked));
    violations.push({ ...found, inferred });
  }
  return violations;
}

/** The deletes by a refused caller: each is a `releases-others-lock` or a `breaks-others-lock`. */
export function deletesWhenRefused({ holds, won }: Attempts): Violation[] {
  return groupBy(holds, ({ entry }) => entry).flatMap((context) => refusedDeletesIn(context, won));
}

/** Takes the holds of one entry point, and the successful ones of all. */
function refusedDeletesIn(holds: readonly Hold[], won: readonly Hold[]): Violation[] {
  const releases = new Set(won.flatMap((hold) => hold.deletes.map(({ event }) => locationId(event))));
  const refused = holds.filter(({ got }) => got === 'no');
  // If the analysis lost track of the reply, a refused path takes both branches, and one of them does not
  // delete. A path on which a call fails, such as the delete itself, says nothing about that.
  const always = refused.every(
    (hold) =>
      !hold.truncated &&
      (hold.deletes.length > 0 || hold.findsAbsent || hold.waits || hold.failed || hold.result === '{error}'),
  );
  const alwaysIfCaught = refused.every((hold) => !hold.catchesOwnError || hold.deletes.length > 0);
  return refused.flatMap((hold) =>
    hold.deletes
      .filter(
        ({ event, guard, ttl, clock }) =>
          (!event.failed || (hold.catchesOwnError && alwaysIfCaught && releases.has(locationId(event)))) &&
          (guard === 'none' || guard === 'other') &&
          ttl === undefined &&
          clock === undefined,
      )
      .flatMap(({ event }): Violation[] => {
        const isRelease = releases.has(locationId(event));
        // Not a takeover by overwriting, a reader that discards a corrupt value, or a script that rolls back
        // the keys it has just set.
        if (
          hold.overwritten ||
          (!isRelease && hold.readsKey && locationOf(event).scope !== locationOf(hold.acquire).scope) ||
          (event.atomic !== undefined && event.atomic === hold.acquire.atomic) ||
          (isRelease && (!always || hold.recurses || mayBeSkipped(event, hold, holds)))
        )
          return [];
        return [
          {
            ...violation(isRelease ? 'releases-others-lock' : 'breaks-others-lock', event),
            ...inCommonCaller(hold.acquire, event),
            inferred: true,
          },
        ];
      }),
  );
}
