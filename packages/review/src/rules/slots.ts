/** Scripts that keep each permit of a semaphore in a key of its own. */
import type { Event } from '../analysis/values/event.ts';
import type { Code } from '../syntax/code.ts';
import { namesIn, parts } from '../syntax/walk.ts';
import { SEMAPHORE, words } from '../vocabulary.ts';
import { locationOf } from './location.ts';

const has = (code: Code, matches: (part: Code) => boolean): boolean =>
  matches(code) || parts(code).some((part) => has(part, matches));

/** `for _, slot in ipairs(KEYS) do if … then redis.call('SET', slot, id) return slot end end` */
export function takesFirstFreeSlot(write: Event): boolean {
  const isSet = (code: Code): boolean =>
    code.is === 'call' && namesIn(code).some((name) => /^(set|p?setex)$/i.test(name));
  const setsAndReturns = (code: Code): boolean =>
    code.is === 'block' && code.items.some(isSet) && code.items.at(-1)?.is === 'return';
  return (
    write.unit.language === 'lua' &&
    SEMAPHORE.test(words(write.key, locationOf(write).function)) &&
    has(write.scope.fn.body, (code) => code.is === 'loop' && has(code.body, setsAndReturns))
  );
}
