/** What each path does to a counter or a collection. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import type { Event } from '../analysis/values/event.ts';
import { groupBy } from '../multimap.ts';
import { SEMAPHORE, words } from '../vocabulary.ts';
import { locationId, locationOf } from './location.ts';

export type Change = Extract<Event, { what: 'enter' | 'leave' }>;
export type Limit = Extract<Event, { what: 'limit' }>;

/** The first change to a key on one path. */
export interface Use {
  readonly change: Change;
  readonly path: Path;
  /** All paths of the same entry point. */
  readonly siblings: readonly Path[];
  /** The events of those paths. */
  readonly context: readonly Event[];
  /**
   * The size is compared with a limit, here or presumably by the caller, or the permits are the items of a
   * list.
   */
  readonly limited: boolean;
  /** The change is undone after the work, not only if the work fails. */
  readonly returned: boolean;
}

export const isChange = (event: Event): event is Change => event.what === 'enter' || event.what === 'leave';

/** A comparison of the key's size with a limit, as opposed to a check for null or for an empty collection. */
export const isLimitOn = (event: Event, key: string): event is Limit =>
  event.what === 'limit' && event.key === key && event.above !== undefined;

export const isPush = (event: Event): boolean => event.what === 'leave' && event.how.endsWith('push');

/** A push returns a permit to a list of free ones, but takes one if the list has the holders. */
export const undoes = (other: Change, change: Change): boolean =>
  other.what !== change.what || (isPush(change) && other.how === 'lrem');

/** Whether this is the branch of a check on which no permit is left. */
export const refuses = ({ above }: Limit, change: Change): boolean =>
  above === (change.what === 'enter' || isPush(change));

/** The check after a change that finds the limit exceeded, unless the key is changed again first. */
export function refusalAfter(change: Change, events: readonly Event[]): Limit | undefined {
  const next = events
    .slice(events.indexOf(change) + 1)
    .find((event) =>
      isLimitOn(event, change.key)
        ? !event.withZero || change.what === 'leave'
        : isChange(event) && event.key === change.key,
    );
  return next?.what === 'limit' && refuses(next, change) ? next : undefined;
}

/** A refused caller waits on a list, and then tries again. The items only wake it up, and admit nobody. */
export function isWakeUp({ change, path: { events } }: Use): boolean {
  const at = events.indexOf(change);
  const refusal = events.slice(0, at).findLast((event) => event.what === 'limit');
  return (
    change.how === 'permits' &&
    refusal?.above === true &&
    refusal.key !== change.key &&
    events.slice(at).some((event) => isLimitOn(event, refusal.key))
  );
}

/** Takes the paths of one entry point. */
export function usesOf(paths: readonly Path[]): Use[] {
  const context = [...new Set(paths.flatMap(({ events }) => events))].filter(({ key }) => key !== '');
  const wraps = new Set(paths.flatMap(({ events }) => events.filter(wrapsAround)).map(locationId));
  const limited = new Set(
    paths
      .flatMap(({ events }) => events.filter(mayRefuse))
      .filter((event) => !wraps.has(locationId(event)))
      .map(({ key }) => key),
  );
  const locks = new Set(
    context.filter((event) => event.what === 'acquire' && event.got === 'yes').map(locationId),
  );
  return paths.flatMap((path) =>
    groupBy(path.events.filter(isChange), ({ key }) => key)
      .filter(([change]) => !locks.has(locationId(change)))
      .map(([change, ...later]): Use => {
        const { events } = path;
        const undo = later.findLast((other) => undoes(other, change) && !other.failed);
        const between = undo ? events.slice(events.indexOf(change), events.indexOf(undo)) : [];
        const worked = between.findIndex(({ what }) => what === 'work');
        // A limit that is checked only after the work guards the second change, as with a withdrawal.
        const checked = events.findIndex(({ what, key }) => what === 'limit' && key === change.key);
        const admits = checked < events.indexOf(change) + worked;
        // Whatever a refused caller does before it rolls back, it does not hold a permit.
        const check = between.findLast(({ what, key }) => what === 'limit' && key === change.key);
        const isRefused = check?.what === 'limit' && refuses(check, change);
        return {
          change,
          path,
          siblings: paths,
          context,
          limited:
            limited.has(change.key) ||
            (change.how === 'scores' &&
              SEMAPHORE.test(words(locationOf(change).function)) &&
              context.some(({ what, key }) => what === 'clock' && key === change.key)) ||
            change.how === 'permits',
          returned:
            undo !== undefined &&
            !(isPush(change) && later.some(isPush)) &&
            worked >= 0 &&
            admits &&
            !isRefused,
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

/** After an addition, a comparison with 0 only tidies up: it deletes an empty key, or corrects a negative count. */
function mayRefuse(check: Event, at: number, path: readonly Event[]): boolean {
  if (check.what !== 'limit') return false;
  return (
    !check.withZero ||
    path.slice(0, at).find((event) => isChange(event) && event.key === check.key)?.what !== 'enter'
  );
}
