/** Rewrites the paths through a semaphore as attempts to acquire a lock, so that the same rules apply. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import type { Acquire, AcquireResult, Event } from '../analysis/values/event.ts';
import { NULL } from '../analysis/values/value.ts';
import type { Fn } from '../syntax/code.ts';
import { type Hold, holdsOf, isGuess } from './hold.ts';
import type { Attempts } from './lock.ts';
import { bypassesOf, skipsAcquire } from './offline.ts';
import { type Change, isChange, refusalAfter, refuses, undoes } from './permit-use.ts';

/** See `Interpreter.pathsInOutage`. */
export type Outage = (entry: Fn, keys: readonly string[]) => Path[];

/** The paths of an entry point that takes a permit, or only checks whether one is free. */
export interface Entry {
  readonly paths: readonly Path[];
  /** The change or the check. */
  readonly event: Event;
}

/** @param expires whether each permit has an expiry of its own */
export function attemptsOf(
  change: Change,
  entries: readonly Entry[],
  expires: boolean,
  inOutage: Outage,
): Attempts {
  const asAcquire = (event: Event, got: AcquireResult): Acquire => ({
    ...event,
    what: 'acquire',
    got,
    timeout: expires ? 'yes' : 'no',
    value: NULL,
  });
  const perEntry = entries.map(({ paths, event }) => {
    const holdAt = (path: Path, at: number, acquire: Acquire): Hold[] =>
      holdsOf({ ...path, events: [acquire, ...asReleases(path.events.slice(at), acquire, change)] });
    const answered = paths.flatMap((path) => {
      const decision = decisionOn(path.events, event, change);
      return decision
        ? holdAt(path, path.events.indexOf(decision.event), asAcquire(decision.event, decision.got))
        : [];
    });
    const failed = (paths[0] ? inOutage(paths[0].entry, [event.key]) : []).flatMap((path) => {
      const [first, second] = path.events.filter((one) => one.what === 'acquire' && one.got === 'error');
      // After an earlier failure, the command that fails is the release.
      if (first === undefined || first.failed) return [];
      // The work has been done even if the release then throws.
      const ended: Path =
        second && path.ends === 'throw' ? { ...path, ends: 'return', value: { is: 'error' } } : path;
      return holdAt(ended, path.events.indexOf(first), asAcquire(event, 'error'));
    });
    // A refused caller whose rollback fails ends up in the error handler, which says nothing about refusals.
    const decided = answered.filter((hold) => hold.got === 'yes' || !hold.failed || hold.ends === 'throw');
    // Go code can discard an error, which leaves no handler to report.
    const all = [...decided, ...failed.filter(({ failOpenEvent }) => failOpenEvent)];
    const holds = all.filter((hold) => !isGuess(hold));
    // A path that makes no attempt may still send the release.
    const skipping = paths.filter((path) => skipsAcquire(path) && !decisionOn(path.events, event, change));
    return { holds, guesses: all.filter(isGuess), ...bypassesOf(asAcquire(event, 'yes'), holds, skipping) };
  });
  const holds = perEntry.flatMap((one) => one.holds);
  return {
    acquire: asAcquire(change, 'yes'),
    holds,
    guesses: perEntry.flatMap(({ guesses }) => guesses),
    won: holds.filter(({ got }) => got === 'yes'),
    keys: [...new Set(entries.map(({ event }) => event.key))],
    bypasses: {
      grants: perEntry.flatMap(({ grants }) => grants),
      works: perEntry.flatMap(({ works }) => works),
    },
  };
}

/** The result of the path's last attempt, and the event with which that begins. */
function decisionOn(
  events: readonly Event[],
  { key, what }: Event,
  change: Change,
): { readonly event: Event; readonly got: AcquireResult } | undefined {
  const own = events.filter((event) => event.key === key);
  const taken = own.filter(isChange).findLast((event) => !undoes(event, change));
  // A rate limit in another branch may use a counter's key.
  if (taken?.how === 'scores' && change.how === 'counter') return undefined;
  if (taken !== undefined) return { event: taken, got: refusalAfter(taken, own) ? 'no' : 'yes' };
  const checks = own.filter((event) => event.what === (change.how === 'permits' ? 'absent' : 'limit'));
  // A release may compare the count with 0.
  const check = checks.findLast((event) => !('withZero' in event && event.withZero)) ?? checks.at(-1);
  if (check === undefined || check.failed) return undefined;
  const onlyChecks = what === 'limit';
  if (check.what !== 'limit' || check.above === undefined || refuses(check, change))
    return { event: check, got: 'no' };
  return onlyChecks ? { event: check, got: 'yes' } : undefined;
}

/**
 * Takes the events from the attempt on. Turns the return of the permit into a release, and drops later events
 * on its key and the acquires of locks. A counter or a list does not know its holders, so returning a permit to
 * it is like deleting a lock, unless a refused caller only undoes its own change.
 */
function asReleases([attempt, ...events]: readonly Event[], { key, got }: Acquire, change: Change): Event[] {
  const returns = events.filter(isChange).filter((event) => event.key === key && undoes(event, change));
  const rollback = got === 'no' && attempt && isChange(attempt) ? returns.shift() : undefined;
  const isAnonymous = change.how === 'counter' || change.how === 'permits';
  const last = returns[0] ?? rollback;
  const end = last ? events.indexOf(last) : events.length;
  return events.flatMap((event, at): Event[] => {
    if (event === rollback) return [{ ...rollback, what: 'release' }];
    if (event === last) return [isAnonymous ? { ...last, what: 'delete' } : { ...last, what: 'release' }];
    // `if (count > 0) decrement()` finds nothing to return.
    if (event.what === 'limit' && event.withZero && event.above === false)
      return [{ ...event, what: 'absent' }];
    return event.what === 'acquire' || (at > end && event.key === key) ? [] : [event];
  });
}
