import { expect, test } from 'vitest';
import { compared } from '../src/market/judge.ts';
import type { Cell } from '../src/market/result.ts';

const cell = (label: string, bought: number) => ({ label, bought, load: { listers: 5, buyers: 5 } }) as Cell;

test.each([
  [0, 'does not hold', 'too few operations to compare'],
  [50, 'does not hold', '0.5 times as high'],
  [102, 'does not hold', 'about the same'],
  [199.9, 'does not hold', '1.99 times as high'],
  [300, 'holds', '3 times as high'],
])('a verdict on %d against 100 states the claim and the figure', (figure, verdict, ratio) => {
  const { text } = compared({
    claim: 'B sells twice as much',
    cells: [cell('A', 100), cell('B', figure)],
    by: ({ bought }) => bought,
    shown: String,
    better: 'more',
    times: 2,
    why: '',
  });
  expect(text).toBe(
    `${verdict}: B sells twice as much. Measured at 5+5: ${figure} (B) against 100 (A), ${ratio}.`,
  );
});
