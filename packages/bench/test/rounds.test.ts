import { expect, test } from 'vitest';
import { within } from '../src/bounded.ts';
import type { Contender } from '../src/libraries/contender.ts';
import { contenderOf, contenders, withDefaults } from '../src/libraries/index.ts';
import { inRounds, warmUntilFlat } from '../src/rounds.ts';

const named = (id: string): Contender => ({ ...contenderOf('floor'), id });

test('alternates the order of rounds, discards the warm-up, and drops a contender that throws', async () => {
  const order: string[] = [];
  const runners = await inRounds([named('a'), named('b'), named('c')], 2, async ({ id }) => {
    if (id === 'b') throw new Error('no luck');
    return async () => order.push(id);
  });
  expect(order).toEqual(['a', 'c', 'a', 'c', 'c', 'a']);
  expect(runners).toMatchObject([
    { measured: [3, 6] },
    { failed: 'no luck', measured: [] },
    { measured: [4, 5] },
  ]);
});

test('skips a contender after a failed round', async () => {
  let rounds = 0;
  const [runner] = await inRounds([named('a')], 5, async () => async () => {
    if (++rounds === 3) throw new Error('enough');
    return rounds;
  });
  expect(rounds).toBe(3);
  expect(runner?.failed).toBe('enough');
});

test.each([
  { risesFor: 1, steps: 10 },
  { risesFor: 8, steps: 15 },
  { risesFor: Infinity, steps: 20 },
])('warms up for $steps steps if the rate rises for $risesFor', async ({ risesFor, steps }) => {
  let taken = 0;
  await warmUntilFlat(async () => Math.min(++taken, risesFor));
  expect(taken).toBe(steps);
});

test('contenders take turns in the warm-up until the last is flat, even if one fails', async () => {
  const order: string[] = [];
  const risesFor: Record<string, number> = { a: 1, c: 8 };
  const runners = await inRounds([named('a'), named('b'), named('c')], 1, async ({ id }, _, warmUpWith) => {
    let taken = 0;
    warmUpWith(async () => {
      order.push(id);
      if (id === 'b') throw new Error('no luck');
      return Math.min(++taken, risesFor[id] as number);
    });
    return async () => taken;
  });
  expect(order.join('')).toBe(`abc${'ac'.repeat(14)}`);
  expect(runners).toMatchObject([
    { measured: [15] },
    { failed: 'no luck', measured: [] },
    { measured: [15] },
  ]);
});

test('times out work that hangs', async () => {
  await expect(within(20, new Promise(() => {}))).rejects.toThrow('timed out after 0.02 s');
  await expect(within(1_000, Promise.resolve(1))).resolves.toBe(1);
});

test('ids are unique, and every tuned library also runs at its defaults', () => {
  const ids = contenders.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
  for (const { id } of contenders.filter(({ tuned, role }) => tuned && role === 'rival'))
    expect(withDefaults.map((one) => one.id)).toContain(id.replace(/-best$/, ''));
});
