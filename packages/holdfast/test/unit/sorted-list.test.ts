import { expect, test } from 'vitest';
import { SortedList } from '../../src/store/memory/sorted-list.ts';

const COUNT = 5_000;
const ascending = Array.from({ length: COUNT }, (_, i) => i);

test.each([
  ['ascending', ascending],
  ['descending', ascending.toReversed()],
  ['scattered', ascending.map((i) => (i * 1_237) % COUNT)],
])('stays sorted while members come and go in %s order', (_, members) => {
  const list = new SortedList<number>((a, b) => a < b);
  for (const member of members) list.add(member);
  for (let deleted = 0; deleted <= COUNT; deleted += 1_000) {
    // This includes members that have gone already.
    for (const member of members.slice(0, deleted)) list.delete(member);
    const rest = members.slice(deleted).sort((a, b) => a - b);
    expect(list.head(COUNT)).toEqual(rest);
    expect(list.head(1_500)).toEqual(rest.slice(0, 1_500));
    expect([list.first, list.last]).toEqual([rest[0], rest.at(-1)]);
    expect(rest.map((member) => list.rankOf(member))).toEqual([...rest.keys()]);
  }
});
