/** Counters, lists and sets of permits. */
import { basename } from 'node:path';
import type { Event } from '../analysis/event.ts';
import type { Path } from '../analysis/interpreter.ts';
import { pattern } from '../analysis/value.ts';
import { groupBy } from '../multimap.ts';
import { ACQUIRE, MONEY, RELEASE, RENEW, SEMAPHORE, words } from '../vocabulary.ts';
import { hasLiteral, sameKey } from './hold.ts';
import type { Verdict } from './judge.ts';
import { framesOf, locationId, locationOf } from './location.ts';
import { violation } from './rule.ts';

type Change = Extract<Event, { what: 'enter' | 'leave' }>;

/** The first change to a key on one path. */
interface Use {
  readonly change: Change;
  /** The events of all paths of the same entry point. */
  readonly context: readonly Event[];
  /**
   * The size is compared with a limit, here or presumably by the caller, or the permits are the items of a
   * list.
   */
  readonly limited: boolean;
  /** The change is undone after the work, not only if the work fails. */
  readonly returned: boolean;
}

const isChange = (event: Event): event is Change => event.what === 'enter' || event.what === 'leave';

export function semaphoresOf(paths: readonly Path[]): Verdict[] {
  const uses = groupBy(paths, ({ entry }) => entry).flatMap(usesOf);
  const changes = groupBy(uses, ({ change }) => `${locationId(change)} ${change.key}`).map(
    ([{ change }]) => change,
  );
  const cleanups = [
    ...new Set(
      paths.flatMap(({ events }) => events.filter(({ what }) => what === 'clock' || what === 'clean')),
    ),
  ];
  const sites = groupBy(
    uses.filter(({ change, limited }) => limited && mayAcquire(change)),
    ({ change }) => locationId(change),
  );
  return sites.flatMap((site): Verdict[] => {
    const [{ change }] = site;
    const at = locationOf(change);
    const keys = [...new Set(site.map((use) => use.change.key))];
    const onKey = (event: Event): boolean =>
      keys.some((key) => sameKey(key, event.key)) &&
      (hasLiteral(event.key) || locationOf(event).file === at.file);
    const named = SEMAPHORE.test(
      words(at.function, at.scope.class?.name, basename(at.file), ...keys.map(pattern)),
    );
    const acquires = ACQUIRE.test(words(at.function));
    const returned = site.some((use) => use.returned);
    const releases = changes.filter(
      (other) =>
        other.what !== change.what &&
        locationOf(other).function !== at.function &&
        (other.how === 'counter') === (change.how === 'counter'),
    );
    const isRelease = (other: Change): boolean => RELEASE.test(words(locationOf(other).function));
    const paired = releases.some((other) =>
      onKey(other)
        ? named || isRelease(other)
        : (named || acquires) &&
          isRelease(other) &&
          locationOf(other).file === at.file &&
          !hasLiteral(other.key),
    );
    if (!named && !/acquire/i.test(at.function) && MONEY.test(words(at.function, ...keys.map(pattern))))
      return [];
    // Stock is decremented and put back, and a queue is popped and pushed to.
    const needsName = change.what === 'leave' || change.how === 'permits';
    if (
      !(returned || paired || (named && acquires)) ||
      (needsName &&
        !named &&
        !/acquire|pool|token/.test(words(at.function, at.scope.class?.name, ...keys)) &&
        !(returned && change.how === 'counter'))
    )
      return [];

    // A fair semaphore expires its permits in one sorted set and ranks them in another.
    const context = [...new Set(site.map((use) => use.context))].flat();
    const inSameFunction = (event: Event): boolean => locationOf(event).scope.fn === at.scope.fn;
    const local = context.filter(
      (event) =>
        (event.what === 'clock' || event.what === 'clean') && (onKey(event) || inSameFunction(event)),
    );
    const expiry = local.length > 0 || change.how === 'counter' ? local : cleanups.filter(onKey);
    const clock = expiry.find(({ what }) => what === 'clock');
    const violations = clock
      ? [violation('client-clock', clock)]
      : expiry.length === 0
        ? [violation('semaphore-leak', change)]
        : [];
    const parts = context.filter((event) => isChange(event) && (inSameFunction(event) || onKey(event)));
    return [
      {
        file: at.file,
        line: at.line,
        function: at.function,
        key: change.key,
        kind: 'semaphore',
        status: 'judged',
        sure: named && (returned || paired) ? 'certain' : 'likely',
        timeout:
          expiry.length > 0 || context.some((event) => event.what === 'expire' && onKey(event))
            ? 'yes'
            : 'no',
        violations,
        covers: [...parts, ...changes.filter(onKey)].flatMap(framesOf),
      },
    ];
  });
}

function mayAcquire(change: Change): boolean {
  const { function: name, inWrapper } = locationOf(change);
  if (inWrapper || change.failed || RELEASE.test(words(name)) || RENEW.test(words(name))) return false;
  return change.what === 'enter' || (change.how === 'counter' && !/decr/i.test(name));
}

function usesOf(paths: readonly Path[]): Use[] {
  const context = [...new Set(paths.flatMap(({ events }) => events))].filter(({ key }) => key !== '');
  const wraps = new Set(paths.flatMap(({ events }) => events.filter(wrapsAround)).map(locationId));
  const limited = new Set(
    context.filter((event) => event.what === 'limit' && !wraps.has(locationId(event))).map(({ key }) => key),
  );
  const locks = new Set(
    context.filter((event) => event.what === 'acquire' && event.got === 'yes').map(locationId),
  );
  return paths.flatMap(({ events }) =>
    groupBy(events.filter(isChange), ({ key }) => key)
      .filter(([change]) => !locks.has(locationId(change)))
      .map(([change, ...later]): Use => {
        const undo = later.findLast(({ what, failed }) => what !== change.what && !failed);
        const between = undo ? events.slice(events.indexOf(change), events.indexOf(undo)) : [];
        const worked = between.findIndex(({ what }) => what === 'work');
        // A limit that is checked only after the work guards the second change, as with a withdrawal.
        const checked = events.findIndex(({ what, key }) => what === 'limit' && key === change.key);
        const admits = checked < events.indexOf(change) + worked;
        // Whatever a refused caller does before it rolls back, it does not hold a permit.
        const check = between.findLast(({ what, key }) => what === 'limit' && key === change.key);
        const isRefused = check?.what === 'limit' && check.above === (change.what === 'enter');
        return {
          change,
          context,
          limited:
            limited.has(change.key) ||
            (change.how === 'scores' &&
              SEMAPHORE.test(words(locationOf(change).function)) &&
              context.some(({ what, key }) => what === 'clock' && key === change.key)) ||
            (change.how === 'permits' && locks.size === 0),
          returned: undo !== undefined && isPair(change, undo) && worked >= 0 && admits && !isRefused,
        };
      }),
  );
}

/** A counter that starts again when it reaches a maximum refuses nobody. */
function wrapsAround(check: Event, at: number, path: readonly Event[]): boolean {
  if (check.what !== 'limit' || !check.above) return false;
  if (path.slice(0, at).findLast(isChange)?.what !== 'enter') return false;
  const next = path.slice(at + 1).find(({ key }) => key === check.key);
  if (next?.what !== 'write') return next?.what === 'delete';
  return next.value.is === 'constant' && Number(next.value.value) <= 1;
}

/** A deposit here and a withdrawal there are not an acquire and its release. */
function isPair(change: Change, undo: Change): boolean {
  const name = locationOf(undo).function;
  return name === locationOf(change).function || RELEASE.test(words(name)) || /decr/i.test(name);
}
