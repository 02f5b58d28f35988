/** Example: `if ((await redis.zcard(key)) < limit) await redis.zadd(key, now, id)`. */
import { callStack, type Event } from '../../analysis/values/event.ts';
import { groupBy } from '../../multimap.ts';
import { LOCK, RELEASE, words } from '../../vocabulary.ts';
import { refusalAfter, type Use } from '../permit-use.ts';
import { type Rule, violation } from '../rule.ts';

export const countThenAdd: Rule = {
  title: 'The permits are counted and taken in separate steps',
  why: 'Callers that count at the same time all see a free permit and all take one, which exceeds the limit. The lab shows this race: npm run lab -- run 11, in a clone of Holdfast.',
  fix: () =>
    "count and add in one script, such as: if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[1]) then return 0 end redis.call('ZADD', KEYS[1], redis.call('TIME')[1], ARGV[2]) return 1; or add first, then count, and undo the addition if the count exceeds the limit",
  shown: { step: '11', scenario: 'a semaphore that counts and then adds' },
  checkSemaphore({ uses, acquire }) {
    // A helper looks unguarded when it is analysed without the caller that holds the lock.
    const helpers = new Set(
      uses.flatMap(({ change }) =>
        callStack(change)
          .slice(1)
          .map(({ scope }) => scope.fn),
      ),
    );
    const outermost = uses.filter(({ path }) => !helpers.has(path.entry));
    const racy = groupBy(outermost, ({ siblings }) => siblings).find(
      (context) => context.some(countsFirst) && !context.some(countsAgain),
    );
    return racy ? [{ ...violation('count-then-add', acquire), inferred: !racy[0].limited }] : [];
  },
};

function countsFirst({ path: { events }, change, limited }: Use): boolean {
  // A pop takes a permit only if there is one.
  if (change.how === 'permits') return false;
  const before = events.slice(0, events.indexOf(change));
  const check = before.findLast(({ what, key }) => what === 'limit' && key === change.key);
  // If this entry point has no limit, another function checks it.
  if (check === undefined) return !limited;
  const isInScript = check.unit.language === 'lua' && check.atomic === change.atomic;
  const isWatched = change.atomic !== undefined && before.some(({ what }) => what === 'watch');
  const isLocked = before
    .slice(0, before.indexOf(check))
    .some((event, at) => locks(event) && !before.slice(at).some((later) => unlocks(later, event)));
  return !isInScript && !isWatched && !isLocked;
}

/** The first count only saves a write, and the one after the change decides. */
function countsAgain({ path: { events }, change }: Use): boolean {
  const next = refusalAfter(change, events);
  if (next === undefined) return false;
  // A release may also read the count, to keep it from falling below 0.
  return !events.slice(events.indexOf(change), events.indexOf(next)).some(({ what }) => what === 'work');
}

/** A call that was not followed counts if it is given a key. `mutex.lock()` guards only its own process. */
function locks(event: Event): boolean {
  // A library's lock may block until it is free, so that there is no reply to check.
  if (event.what === 'acquire') return event.got !== 'no' || event.library !== undefined;
  if (event.what !== 'work' || !event.args?.some(({ value }) => value.is !== 'function')) return false;
  const name = words(event.name);
  return (LOCK.test(name) || /^(acquire|using|obtain)\b/.test(name)) && !RELEASE.test(name);
}

const unlocks = ({ what, key }: Event, lock: Event): boolean =>
  (what === 'delete' || what === 'release') && key === lock.key;
