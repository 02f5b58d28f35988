import { expect, test } from 'vitest';
import { scheduleOf } from '../src/parts/overload/schedule.ts';

test('a schedule is repeatable and sorted, and spreads exactly the stated load over all processes', () => {
  const arrivals = scheduleOf(50, 2_000, 3);
  expect(arrivals).toEqual(scheduleOf(50, 2_000, 3));
  expect(arrivals).toEqual(arrivals.toSorted((a, b) => a.at - b.at));
  expect(arrivals.filter(({ at }) => at >= 0 && at < 2_000)).toHaveLength(100);
  expect(new Set(arrivals.map(({ process }) => process))).toEqual(new Set([0, 1, 2]));
});

test('another seed gives other arrivals', () => {
  expect(scheduleOf(10, 1_000, 3, 2)).not.toEqual(scheduleOf(10, 1_000, 3, 1));
});
