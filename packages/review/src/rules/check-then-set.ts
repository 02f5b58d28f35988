/** Rewrites acquires without NX (GET or EXISTS and then SET, or GETSET) as acquire events. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import type { Acquire, Event } from '../analysis/values/event.ts';
import { identity, pattern } from '../analysis/values/value.ts';
import { BUSY, LOCK, LOCKOUT, OFF, RELEASE, RENEW, words } from '../vocabulary.ts';
import { locationOf } from './location.ts';
import { takesFirstFreeSlot } from './slots.ts';

/** Rewrites `SET flag 0` as a delete, if other code sets that flag to another constant. Takes all paths. */
export function withFlagResets(paths: readonly Path[]): readonly Path[] {
  const resets = new Map<Event, Event>();
  const flags = new Set<string>();
  for (const { events } of paths)
    for (const event of events) {
      if (event.what !== 'write' || event.value.is !== 'constant') continue;
      if (OFF.test(identity(event.value))) resets.set(event, { ...event, what: 'delete' });
      else flags.add(pattern(event.key));
    }
  for (const event of resets.keys()) if (!flags.has(pattern(event.key))) resets.delete(event);
  return paths.map((path) => ({ ...path, events: path.events.map((event) => resets.get(event) ?? event) }));
}

/** Takes the paths of one entry point. */
export function withCheckThenSet(paths: readonly Path[]): readonly Path[] {
  const atomic = new Set(
    paths.flatMap(({ events }) =>
      events.filter((one) => one.what === 'acquire' && one.got !== 'error').map(({ key }) => key),
    ),
  );
  const acquires = new Map<string, Acquire>();
  const rewritten = paths.map((path) => {
    const done = new Set<string>();
    const events = path.events.map((event, at) => {
      const acquire =
        atomic.has(event.key) || done.has(event.key) ? undefined : asAcquire(event, at, path.events);
      if (acquire === undefined) return event;
      done.add(event.key);
      acquires.set(event.key, acquire);
      return acquire;
    });
    return { path, events, done };
  });
  if (acquires.size === 0) return paths;
  // On the other paths, the check that finds the key is the refusal.
  return rewritten.map(({ path, events, done }) => ({
    ...path,
    events: events.flatMap((event): Event[] => {
      const acquire = acquires.get(event.key);
      if (acquire === undefined || done.has(event.key) || !impliesHeld(event)) return [event];
      done.add(event.key);
      return [{ ...acquire, got: 'no' }];
    }),
  }));
}

const impliesHeld = (event: Event): boolean =>
  event.what === 'present' ||
  (event.what === 'compare' && event.same) ||
  (event.what === 'limit' && event.taken === true);
const impliesFree = (event: Event): boolean =>
  event.what === 'absent' ||
  (event.what === 'compare' && !event.same) ||
  (event.what === 'limit' && event.taken === false);

const isRemoval = (event: Event): boolean =>
  event.what === 'delete' || (event.what === 'leave' && event.how === 'hdel');

/** The value is written under another lock, or is what the code computed after it missed the key. */
function fillsCache(write: Event, before: readonly Event[], check: Event): boolean {
  if (write.what !== 'write' || write.value.is === 'random') return false;
  const value = identity(write.value);
  const since = before.slice(before.indexOf(check));
  return (
    before.some((one) => one.what === 'acquire' && one.got === 'yes') ||
    since.some(
      (one) => one.what === 'work' && value.includes(`${one.name}(`) && !IDENTIFIES.test(words(one.name)),
    )
  );
}

/** Calls whose result identifies a holder. */
const IDENTIFIES = /\b(token|owner|holder|\w*id|\w*host\w*|name|thread|time\w*|now|date)\b/;

function asAcquire(event: Event, at: number, events: readonly Event[]): Acquire | undefined {
  if (event.what !== 'write' && event.what !== 'swap' && event.what !== 'enter') return undefined;
  const onKey = (one: Event): boolean => one.key === event.key;
  const [before, after] = [events.slice(0, at).filter(onKey), events.slice(at + 1).filter(onKey)];
  // GETSET and INCR write first, and their reply says whether the key was there.
  const swaps =
    event.what === 'swap' ||
    (event.what === 'enter' && event.how === 'counter' && event.unit.language !== 'lua');
  const check = (swaps ? after : before).find((one) => impliesFree(one) || impliesHeld(one));
  if (check === undefined || !impliesFree(check) || before.some(({ what }) => what === 'limit'))
    return undefined;
  const location = locationOf(event);
  const name = words(location.function);
  if (!swaps && (RELEASE.test(name) || RENEW.test(name))) return undefined;
  const keyWords = words(event.key.replace(/\{[^{}]*\}/g, ' '), location.keyName);
  if (LOCKOUT.test(`${keyWords} ${name}`)) return undefined;
  const isFlag = event.what !== 'enter' && (event.value.is === 'constant' || event.value.is === 'random');
  // A cache is filled in the same way, so the names or a release have to say that this is a lock.
  if (
    !LOCK.test(keyWords) &&
    !(isFlag && BUSY.test(keyWords)) &&
    fillsCache(event, events.slice(0, at), check)
  )
    return undefined;
  const isNamed =
    LOCK.test(keyWords) ||
    takesFirstFreeSlot(event) ||
    ((LOCK.test(name) || /acquire/.test(name)) && !/cache/.test(keyWords));
  const hasLimit = after.some((one) => one.what === 'limit' && one.taken === undefined);
  // Only the first caller proceeds, and it deletes the counter after its work.
  const isFirstOnly =
    swaps && event.what === 'enter' && after.some((one) => isRemoval(one) && !one.failed) && !hasLimit;
  if (
    !isNamed &&
    !isFirstOnly &&
    !(
      isFlag &&
      (BUSY.test(keyWords) ||
        after.some((one) => one.what === 'delete' && locationOf(one).scope === location.scope))
    )
  )
    return undefined;
  // Most counters and hashes are data. The exceptions are an INCR lock and the script of a reentrant lock.
  if (
    event.what === 'enter' &&
    !isFirstOnly &&
    ((swaps ? !LOCK.test(hasLimit ? keyWords : `${keyWords} ${name}`) : event.unit.language !== 'lua') ||
      event.how === 'scores' ||
      !LOCK.test(words(keyWords, name, location.scope.class?.name)))
  )
    return undefined;
  const isAtomic =
    swaps ||
    (event.atomic !== undefined &&
      (event.atomic === check.atomic || before.some(({ what }) => what === 'watch')));
  return {
    ...event,
    what: 'acquire',
    got: 'yes',
    timeout: event.what === 'enter' ? 'no' : event.timeout,
    racy: !isAtomic,
  };
}
