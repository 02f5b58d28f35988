/** Rewrites acquires without NX (GET or EXISTS and then SET, or GETSET) as acquire events. */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import { type Acquire, type Event, isOneOf } from '../analysis/values/event.ts';
import { identity, pattern } from '../analysis/values/value.ts';
import { BUSY, LOCK, LOCKOUT, OFF, RELEASE, RENEW, words } from '../vocabulary.ts';
import { isUnderLock } from './atomicity.ts';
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
  (event.what === 'clock' && event.server === 'early') ||
  (event.what === 'compare' && event.same) ||
  (event.what === 'limit' && event.taken === true);
const impliesFree = (event: Event): boolean =>
  event.what === 'absent' ||
  (event.what === 'clock' && event.server === 'late') ||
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

/** A write on a path that has found its key free. */
interface CheckedWrite {
  readonly event: Event & { what: 'write' | 'swap' | 'enter' };
  /** GETSET and INCR write first, and their reply says whether the key was there. */
  readonly swaps: boolean;
  /** The later events on the same key. */
  readonly after: readonly Event[];
  /** The name of the writing function, as words. */
  readonly name: string;
  /** The literal parts of the key and its identifiers, as words. */
  readonly keyWords: string;
}

const SYMBOLIC_PART = /\{[^{}]*\}/g;

function asAcquire(event: Event, at: number, events: readonly Event[]): Acquire | undefined {
  if (event.what !== 'write' && event.what !== 'swap' && event.what !== 'enter') return undefined;
  const onKey = (one: Event): boolean => one.key === event.key;
  const [before, after] = [events.slice(0, at).filter(onKey), events.slice(at + 1).filter(onKey)];
  const swaps =
    event.what === 'swap' ||
    (event.what === 'enter' && event.how === 'counter' && event.unit.language !== 'lua');
  const check = (swaps ? after : before).find((one) => impliesFree(one) || impliesHeld(one));
  // The write also depends on a limit, or on a time that is not known to be a deadline.
  const isOrdered = before.some(({ what }) => isOneOf(what, 'limit', 'server-time'));
  if (check === undefined || !impliesFree(check) || isOrdered) return undefined;
  const location = locationOf(event);
  const keyWords = words(event.key.replace(SYMBOLIC_PART, ' '), location.keyName);
  const write: CheckedWrite = { event, swaps, after, name: words(location.function), keyWords };
  if (hasOtherPurpose(write) || !isUsedAsLock(write)) return undefined;
  // A rate limit also waits for a stored time, and is also acquired.
  if (check.what === 'clock' && !LOCK.test(words(keyWords, write.name, location.scope.class?.name)))
    return undefined;
  if (!hasLockKey(write) && fillsCache(event, events.slice(0, at), check)) return undefined;
  const isAtomic =
    swaps ||
    (event.atomic !== undefined &&
      before.some((one) => one.what === 'watch' || (one.atomic === event.atomic && impliesFree(one))));
  return {
    ...event,
    what: 'acquire',
    got: 'yes',
    timeout: event.what === 'enter' ? 'no' : event.timeout,
    racy: !isAtomic && !isUnderLock(check, event, events),
  };
}

/** The names say that the write releases or renews a lock, or locks an account. */
function hasOtherPurpose({ swaps, name, keyWords }: CheckedWrite): boolean {
  return (!swaps && (RELEASE.test(name) || RENEW.test(name))) || LOCKOUT.test(`${keyWords} ${name}`);
}

/** A cache is filled in the same way, so the names or a release have to say that this is a lock. */
function isUsedAsLock(write: CheckedWrite): boolean {
  const { event, after } = write;
  // Most counters and hashes are data, so a name alone is not enough for them.
  if (event.what === 'enter')
    return admitsOnlyFirst(write) || (event.how !== 'scores' && isNamed(write) && isCountingLock(write));
  const deletesInSameCall = (one: Event): boolean =>
    one.what === 'delete' && locationOf(one).scope === locationOf(event).scope;
  return isNamed(write) || (writesFlag(write) && after.some(deletesInSameCall));
}

const writesFlag = ({ event }: CheckedWrite): boolean =>
  event.what !== 'enter' && (event.value.is === 'constant' || event.value.is === 'random');

const hasLockKey = (write: CheckedWrite): boolean =>
  LOCK.test(write.keyWords) || (writesFlag(write) && BUSY.test(write.keyWords));

function isNamed(write: CheckedWrite): boolean {
  const { event, name, keyWords } = write;
  return (
    hasLockKey(write) ||
    takesFirstFreeSlot(event) ||
    ((LOCK.test(name) || /acquire/.test(name)) && !/cache/.test(keyWords))
  );
}

/** The count is later compared with a limit other than 1. */
const hasLimit = ({ after }: CheckedWrite): boolean =>
  after.some((one) => one.what === 'limit' && one.taken === undefined);

/** Only the first caller of INCR proceeds, and it deletes the counter after its work. */
function admitsOnlyFirst(write: CheckedWrite): boolean {
  return write.swaps && write.after.some((one) => isRemoval(one) && !one.failed) && !hasLimit(write);
}

/** An INCR lock, or the script of a reentrant lock. */
function isCountingLock(write: CheckedWrite): boolean {
  const { event, swaps, name, keyWords } = write;
  if (!LOCK.test(words(keyWords, name, locationOf(event).scope.class?.name))) return false;
  if (!swaps) return event.unit.language === 'lua';
  return LOCK.test(hasLimit(write) ? keyWords : `${keyWords} ${name}`);
}
