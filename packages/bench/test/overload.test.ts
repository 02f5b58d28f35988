import { expect, test } from 'vitest';
import { figuresOf, remarksOn } from '../src/parts/overload/figures.ts';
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
