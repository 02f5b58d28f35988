/** Collections in the process's memory, whose `get`, `set` and `delete` are not Redis commands. */
import type { Value } from './value.ts';

export const COLLECTION =
  /^(Weak|Concurrent|Linked|Tree|I)?(Hash)?(Map|Set|Dictionary)\b|^(LRU\w*|NodeCache|ThreadLocal|Atomic\w+|Headers|URLSearchParams|sync\.Map)\b/;

export function isLocalCollection(value: Value): boolean {
  return (
    value.is === 'list' ||
    (value.is === 'object' && value.entries.length === 0) ||
    (value.is === 'made' && COLLECTION.test(value.name))
  );
}
