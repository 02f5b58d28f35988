import { expect, test } from 'vitest';
import { findCycles } from '../../src/admin/cycles.ts';

/** Each text is `waiters > lock > holders`. The instances `a` and `a2` are in the same process. */
function cyclesIn(texts: readonly string[]): string[] {
  const cardsOf = (ids = '') => ids.split(',').map((id) => ({ clientId: id, host: id[0], pid: 1 }));
  const locks = texts.map((text) => {
    const [waiters, name = '', holders] = text.split(' > ');
    return { name, waiters: cardsOf(waiters), holders: cardsOf(holders) };
  });
  return findCycles(locks).map(({ waiter, links }) =>
    [waiter.clientId, ...links.flatMap(({ name, holder }) => [name, holder.clientId])].join(' '),
  );
}

test.each<[string, string[], string[]]>([
  ['a chain', ['a > x > b', 'b > y > c'], []],
  ['callers of one instance that take turns', ['a > x > a', 'a,b > y > b', 'b > z > b'], []],
  ['processes that share a semaphore and wait for it', ['a2,b2 > x > a,b'], []],
  ['a cycle behind another wait', ['a > x > b', 'b > y > c', 'c > z > b'], ['b y c z b', 'c z b y c']],
  ['a later holder and waiter', ['c,a > x > d,b', 'b > y > a'], ['a x b y a', 'b y a x b']],
  ['processes that wait through other instances', ['a2 > x > b', 'b2 > y > a'], ['a2 x b y a', 'b2 y a x b']],
  ['two instances of one process', ['a > x > a2', 'a2 > y > a'], ['a x a2 y a', 'a2 y a x a2']],
])('finds the cycles of %s', (_, locks, cycles) => {
  expect(cyclesIn(locks)).toEqual(cycles);
});
