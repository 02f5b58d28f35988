/**
 * A finding is `certain` only if it was traced: a caller reaches its commands, and their key ties them to the
 * acquire. The rules also use commands that only names tie to it, and branches that no caller takes.
 */
import { callStack, type Event } from '../analysis/values/event.ts';
import { pattern } from '../analysis/values/value.ts';
import { LOCK_OPERATION, words } from '../vocabulary.ts';
import { type Hold, releases, sameKey } from './hold.ts';
import { locationId, locationOf } from './location.ts';
import type { Lock } from './lock.ts';
import type { Reach } from './reach.ts';
import type { Violation } from './rule.ts';
import type { Semaphore } from './semaphore.ts';

/** Whether the acquire is reached and its release is known. Without that, none of its findings is certain. */
export function isLockTraced(lock: Lock, reach: Reach): boolean {
  const { acquire, won, elsewhere } = lock;
  const isReleased =
    acquire.library !== undefined ||
    won.some(releases) ||
    [...elsewhere.deletes.map(({ event }) => event), ...elsewhere.releases].some((one) =>
      hasKeyOf(lock, one),
    );
  return isReleased && reach.branchOf(acquire) === 'taken';
}

/** @param all the locks of the project, among which the function's other acquires are */
export function isLockFaultTraced(
  { fault, event }: Violation,
  lock: Lock,
  all: readonly Lock[],
  reach: Reach,
): boolean {
  if (event === undefined) return true;
  if (fault === 'no-expiry') return !dependsOnUnresolvedValue(lock, all);
  return !isTiedByName(event, lock) && reach.branchOf(event) === 'taken';
}

export const isSemaphoreTraced = ({ acquire, isReturned }: Semaphore, reach: Reach): boolean =>
  isReturned && reach.branchOf(acquire) === 'taken';

/** Any cleanup in the acquiring function counts as the semaphore's, although it may be of another key. */
export const isSemaphoreFaultTraced = ({ event }: Violation, { keys }: Semaphore, reach: Reach): boolean =>
  event === undefined || (keys.some((key) => sameKey(key, event.key)) && reach.branchOf(event) === 'taken');

type Commands = Pick<Hold, 'deletes' | 'expires' | 'clocks'>;

/** No path leads from the acquire to this command, and no caller gives it the lock's key. */
function isTiedByName(event: Event, lock: Lock): boolean {
  const here = ({ deletes, expires, clocks }: Commands): Event[] =>
    [...[...deletes, ...expires].map((one) => one.event), ...clocks].filter(
      (one) => locationId(one) === locationId(event),
    );
  const apart = here(lock.elsewhere);
  return (
    apart.length > 0 &&
    !apart.some((one) => hasKeyOf(lock, one)) &&
    !lock.holds.some((hold) => here({ ...hold, expires: [...hold.expires, ...hold.rewrites] }).length > 0)
  );
}

/** Whether a command in another function has the same key. Two parameters or fields may only share a name. */
function hasKeyOf({ acquire, keys }: Lock, event: Event): boolean {
  // No key is null, so the analysis has lost this one.
  if (event.key === 'null' || !keys.some((key) => sameKey(key, event.key))) return false;
  if (/[A-Za-z]/.test(pattern(event.key))) return true;
  const [at, origin] = [locationOf(event), locationOf(acquire)];
  const isBeside = at.file === origin.file && at.scope.class === origin.scope.class;
  if (event.key.includes('{self.')) return isBeside;
  const parameters = callStack(event)[0]?.scope.fn.parameters ?? [];
  const isParameter = [...event.key.matchAll(/\{(\w+)/g)].every(
    ([, root]) => root === 'options' || parameters.some(({ name }) => name === root),
  );
  return !isParameter || (isBeside && LOCK_OPERATION.test(words(at.function)));
}

/** Each call takes both this branch and one with an expiry, because it passes a value such as a setting. */
function dependsOnUnresolvedValue({ won }: Lock, all: readonly Lock[]): boolean {
  const called = won.filter(({ acquire }) => acquire.timeout === 'no' && acquire.scope.caller !== undefined);
  const expiring = all.flatMap((other) => other.won).filter(({ acquire }) => acquire.timeout !== 'no');
  const isSameCall = ({ acquire: one }: Hold, { acquire: other }: Hold): boolean =>
    one.scope === other.scope && one.key === other.key;
  // After another attempt, it is a fallback and not an alternative.
  const isAlternative = (hold: Hold): boolean =>
    expiring.some((other) => isSameCall(hold, other)) && !hold.before.some(({ what }) => what === 'acquire');
  return called.length > 0 && called.every(isAlternative);
}
