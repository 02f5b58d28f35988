/** Whether another caller can get between two commands of a path. */
import type { Event } from '../analysis/values/event.ts';
import { LOCK, RELEASE, words } from '../vocabulary.ts';

/** A lock is taken before the first command, and still held at the second. */
export function isUnderLock(first: Event, second: Event, path: readonly Event[]): boolean {
  const before = path.slice(0, path.indexOf(second));
  return before
    .slice(0, before.indexOf(first))
    .some((event, at) => locks(event) && !before.slice(at).some((later) => unlocks(later, event)));
}

/** A call that was not followed counts if it is given a key. `mutex.lock()` guards only its own process. */
function locks(event: Event): boolean {
  if (event.what === 'acquire') return event.got !== 'no';
  if (event.what !== 'work' || !event.args?.some(({ value }) => value.is !== 'function')) return false;
  const name = words(event.name);
  return (LOCK.test(name) || /^(acquire|using|obtain)\b/.test(name)) && !RELEASE.test(name);
}

const unlocks = ({ what, key }: Event, lock: Event): boolean =>
  (what === 'delete' || what === 'release') && key === lock.key;
