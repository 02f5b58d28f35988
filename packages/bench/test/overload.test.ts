import { expect, test } from 'vitest';
import { rowOf } from '../src/part.ts';
import { figuresOf, medianRows, remarksOn } from '../src/parts/overload/figures.ts';
import type { Call } from '../src/parts/overload/overload-worker.ts';

const sold = (at: number, workAt: number): Call => ({ at, workAt, endedAt: workAt + 10, isSold: true });
const gaveUp = (at: number): Call => ({ at, workAt: at, endedAt: at + 100, isSold: false });

test('counts only work that was finished in time, but also the waits that ended later', () => {
  const calls = [sold(0, 100), sold(100, 300), gaveUp(100), sold(300, 1_200)];
  expect(figuresOf(calls, 500)).toEqual({ perSecond: 4, mean: 400, p50: 200, p99: 900 });
});

test('remarks on lost updates and on errors', () => {
  const calls = [sold(0, 1), sold(0, 2), gaveUp(0)];
  expect(remarksOn(calls, 2)).toBe('');
  expect(remarksOn([...calls, { ...gaveUp(0), error: 'no luck' }], 1)).toBe(
    '1 errors other than giving up, 1 OVERLAPS',
  );
});

test('leaves out the start of a flood', () => {
  const sales = [500, 1_200, 1_900].map((endedAt) => ({ at: 0, workAt: 0, endedAt, isSold: true }));
  expect(figuresOf(sales, 2_000, 1_000).perSecond).toBe(2);
});

test('takes the median of each figure, and keeps an overlap from any run', () => {
  const run = (id: string, mean: number, p99: number, word?: string) =>
    rowOf({ id, label: id, role: 'holdfast' }, { mean, p99 }, word);
  expect(
    medianRows([run('a', 9, 20, '1 OVERLAPS'), run('b', 5, 6), run('a', 2, 90), run('a', 1, 10)]),
  ).toMatchObject([
    { id: 'a', figures: { mean: 2, p99: 20 }, word: '1 OVERLAPS' },
    { id: 'b', figures: { mean: 5, p99: 6 } },
  ]);
});
