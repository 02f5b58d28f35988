/** Tries to take the same lock, together with what other functions do to its key. */
import { callStack, type Event } from '../analysis/event.ts';
import type { Path } from '../analysis/interpreter.ts';
import { contains, identity, pattern } from '../analysis/value.ts';
import type { Fn } from '../syntax/code.ts';
import { type Access, follow, type Hold, holdsOf } from './hold.ts';

export interface Lock {
  readonly holds: Hold[];
  /** By functions that do not take it themselves: `unlock()`, `extend()`. */
  readonly elsewhere: {
    readonly deletes: Access[];
    readonly expires: Access[];
    readonly clocks: Event[];
    /** By a library, or a command that compares. */
    readonly releases: Event[];
    looked: boolean;
    asked: boolean;
  };
}

export interface EntryPoint {
  readonly fn: Fn;
  readonly paths: readonly Path[];
}

/** The line in the file: that of a script is where it is sent. */
export function locationOf(event: Event): { readonly path: string; readonly line: number } {
  const at = callStack(event).findLast(({ scope }) => scope.unit.language !== 'lua');
  return { path: event.unit.path, line: at?.line ?? event.line };
}

export function locationId(event: Event): string {
  const { path, line } = locationOf(event);
  return `${path}:${line}`;
}

export function locksOf(entryPoints: readonly EntryPoint[]): Lock[] {
  const bySite = new Map<string, Lock>();
  for (const { paths } of entryPoints)
    for (const hold of paths.flatMap(holdsOf)) {
      const name = locationId(hold.take);
      const known = bySite.get(name);
      const elsewhere = { deletes: [], expires: [], clocks: [], releases: [], looked: false, asked: false };
      if (known === undefined) bySite.set(name, { holds: [hold], elsewhere });
      else known.holds.push(hold);
    }
  const locks = [...bySite.values()];
  const byKey = new Map<string, Lock[]>();
  for (const lock of locks)
    for (const key of new Set(lock.holds.map(({ take }) => pattern(take.key))))
      byKey.set(key, [...(byKey.get(key) ?? []), lock]);
  for (const { paths } of entryPoints) for (const path of paths) addElsewhere(path, byKey);
  return locks;
}

function addElsewhere({ events }: Path, locks: ReadonlyMap<string, readonly Lock[]>): void {
  const keys = new Set(
    events.filter(({ what }) => what !== 'acquire' && what !== 'work').map(({ key }) => key),
  );
  for (const key of keys) {
    const near = locks.get(pattern(key));
    if (
      key === '' ||
      near === undefined ||
      events.some((event) => event.what === 'acquire' && pattern(event.key) === pattern(key))
    )
      continue;
    const own = events.filter((event) => event.key === key);
    const lock = near.filter((one) =>
      one.holds.some(({ take }) => own.some((event) => belongs(event, take))),
    );
    if (lock.length === 0) continue;
    const seen = follow(
      events,
      key,
      own.some(({ what }) => what === 'watch'),
    );
    for (const { elsewhere } of lock) {
      elsewhere.deletes.push(...seen.deletes);
      elsewhere.expires.push(...seen.expires);
      elsewhere.clocks.push(...seen.clocks);
      elsewhere.releases.push(...seen.releases);
      elsewhere.looked ||= seen.looked;
    }
  }
}

/** The same key in the same class or file; in another file the name has to say enough. */
function belongs(event: Event, take: Event): boolean {
  const [one, other] = [pattern(event.key), pattern(take.key)];
  if (one !== other) return false;
  const [a, b] = [locationOf(event).path, locationOf(take).path];
  if (one === '*') return a === b && (event.class?.name === take.class?.name || event.key === take.key);
  return a === b || one.replace(/\W/g, '').length >= 4;
}

/** A number is how much speaks for a lock; from 3 on it is one. */
export function lockness(lock: Lock): number {
  const { holds, elsewhere } = lock;
  if (holds.some(({ take }) => take.library !== undefined)) return 9;
  if (holds.every(({ take }) => take.key.includes('{random}'))) return 0;
  const won = holds.filter(({ got }) => got === 'yes');
  const refused = holds.filter(({ got }) => got === 'no');
  if (!differ(won, refused)) return 0;
  const gives = (hold: Hold) => hold.asked || hold.deletes.length + hold.releases.length > 0;
  const released = won.filter((hold) => !hold.failed && gives(hold));
  const kept = won.filter(
    (hold) => !hold.failed && !gives(hold) && hold.works.size > 0 && hold.ends === 'return',
  );
  const waits = refused.some((hold) => hold.waits) ? 2 : 0;
  const token = holds.some(({ take }) => contains(take.value, 'random')) ? 1 : 0;
  const named = nameSays(lock);
  const against = (won.some(({ overwritten }) => overwritten) ? 3 : 0) + (elsewhere.looked ? 2 : 0);
  if (released.length > 0) return 3 + waits + token + named - against - (kept.length > 0 ? 2 : 0);
  if (elsewhere.deletes.length + elsewhere.releases.length === 0) return 0;
  const clocks = holds.some(({ clocks: all }) => all.length > 0) ? 2 : 0;
  const compares = elsewhere.deletes.some(({ guard }) => guard === 'atomic' || guard === 'compared');
  const guarded = compares || elsewhere.releases.length > 0 ? 2 : 0;
  return 1 + waits + token + named + clocks + guarded + pairSays(lock) - against;
}

/** Whether the code does something else when it is refused. */
function differ(won: readonly Hold[], refused: readonly Hold[]): boolean {
  const says = (hold: Hold) =>
    `${hold.ends} ${hold.result} ${hold.waits} ${hold.deletes.length} ${[...hold.works].join()}`;
  const sets = [won, refused].map((all) => new Set(all.filter(({ failed }) => !failed).map(says)));
  const [yes = new Set(), no = new Set()] = sets;
  return [...yes].some((one) => !no.has(one)) || [...no].some((one) => !yes.has(one));
}

const LOCK =
  /lock(?!out|ed_?(until|at|user|account))|mutex|semaphore|acquire|lease|\bmutual|exclusive|critical/i;

function nameSays({ holds }: Lock): number {
  const [take] = holds.map((hold) => hold.take);
  if (take === undefined) return 0;
  const fixed = take.key.replace(/\{[^{}]*\}/g, ' ');
  const words = [fixed, identity(take.value), take.function, take.class?.name ?? ''];
  return Math.min(2, words.filter((word) => LOCK.test(word)).length);
}

const TAKES = /acquire|lock|take|enter|obtain|begin|hold|grab|reserve|start/i;
const GIVES = /release|unlock|leave|exit|free|end$|finish|done|give/i;
/** What is made in one function and used up in another: codes, links, sessions. */
const USES =
  /check|verify|consume|redeem|confirm|accept|use(?!r)|login|logout|destroy|close|forget|reset|clear|drop|invalidate/i;

/** What the function that takes and the one that deletes are called. */
function pairSays({ holds, elsewhere }: Lock): number {
  const take = holds[0]?.take.function ?? '';
  const gives = [...elsewhere.deletes.map(({ event }) => event), ...elsewhere.releases].map(
    (event) => event.function,
  );
  if (gives.some((name) => GIVES.test(name))) return TAKES.test(take) ? 2 : 1;
  return gives.every((name) => USES.test(name)) ? -2 : 0;
}
