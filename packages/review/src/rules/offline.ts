/** Code that goes on without the lock because the client is missing or disconnected. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import { type Acquire, callStack, type Event } from '../analysis/values/event.ts';
import { identity } from '../analysis/values/value.ts';
import { type Hold, indicatesSuccess } from './hold.ts';
import { locationOf } from './location.ts';

type Work = Extract<Event, { what: 'work' }>;

/** The checks of the client that lead past the acquire. */
export interface Bypasses {
  /** The acquiring function then reports success. */
  readonly grants: readonly Event[];
  /** The work that the lock protects is then done anyway. */
  readonly works: readonly Event[];
}

export const skipsAcquire = ({ events, ends }: Path): boolean =>
  ends === 'return' && !events.some(({ what }) => what === 'acquire');

/** `skipping`: the paths that `skipsAcquire` accepts. */
export function bypassesOf(acquire: Acquire, holds: readonly Hold[], skipping: readonly Path[]): Bypasses {
  const grants: Event[] = [];
  const works: Event[] = [];
  const entries = new Set(holds.map(({ entry }) => entry));
  const paths = skipping.filter(({ entry }) => entries.has(entry));
  for (const { entry, events, value } of paths) {
    const own = holds.filter((hold) => hold.entry === entry);
    const check = events.find((event) => event.what === 'offline' && placeOf(event, own));
    if (check === undefined) continue;
    const placed = { ...check, ...placeOf(check, own) };
    if (
      entry === locationOf(acquire).scope.fn &&
      indicatesSuccess(value) &&
      events.every(({ key }) => key === '')
    )
      grants.push(placed);
    const done = events.slice(events.indexOf(check)).filter((event) => event.what === 'work');
    const unlocked = paths.filter((path) => path.entry === entry).flatMap(workAfterMiss);
    if (done.some((work) => isProtected(work, own) && !unlocked.some((call) => isSameCall(work, call))))
      works.push(placed);
  }
  return { grants, works };
}

/** What a path does after a cache miss. Redis has answered, so this work was never meant to need the lock. */
function workAfterMiss({ events }: Path): Work[] {
  const miss = events.findIndex(({ what }) => what === 'absent');
  if (miss < 0 || events.some(({ what, failed }) => what === 'offline' || failed)) return [];
  return events.slice(miss).filter((event) => event.what === 'work');
}

const AVAILABILITY = /avail|ready|connect|enabled|online|healthy|open|^(is|has)/i;

/** Its place in a function that leads to the acquire. A check in an unrelated helper has none. */
function placeOf(check: Event, holds: readonly Hold[]): Pick<Event, 'scope' | 'line'> | undefined {
  const callers = new Set(holds.flatMap(({ acquire }) => callStack(acquire).map(({ scope }) => scope.fn)));
  return callStack(check)
    .slice(AVAILABILITY.test(check.function) ? -2 : -1)
    .findLast(({ scope }) => callers.has(scope.fn));
}

/** A holder makes the same call, and a refused contender does not. */
export function isProtected(work: Work, holds: readonly Hold[]): boolean {
  const makes = (got: Hold['got']): boolean =>
    holds.some(
      (hold) => hold.got === got && !hold.failed && hold.calls.some((call) => isSameCall(work, call)),
    );
  return makes('yes') && !makes('no');
}

/** The arguments tell `reply.status(503)` from `reply.status(200)`. A callback is the same with any. */
function isSameCall({ name, args = [], scope }: Work, other: Work): boolean {
  return (
    name === other.name &&
    (scope.fn.parameters.some((parameter) => parameter.name === name) ||
      args.every(({ value }, i) => identity(value) === identity(other.args?.[i]?.value ?? value)))
  );
}
