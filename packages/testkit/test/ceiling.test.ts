import { expect, test } from 'vitest';
import { BREACHES, breachesOf, type LimitedCall, type Override } from '../src/ceiling.ts';

/** A call for one permit, which is granted within a millisecond. */
const holder = (limit: number, from: number, to: number, slots: number[] = []): LimitedCall => ({
  ...{ id: String(from), limit, permits: 1, from, to: from + 1 },
  held: { from: from + 1, to, slots },
});
const override = (from: number, limit?: number): Override => ({ limit, from, to: from + 1 });

const rulesOf = (calls: LimitedCall[], ...overrides: Override[]) => [
  ...new Set([...breachesOf({ calls, overrides })].map(([rule]) => rule)),
];

test('callers with the same limit share it, whatever a later call passes', () => {
  const waiter = { ...holder(1, 40, 99), from: 20 };
  expect(rulesOf([holder(1, 10, 99), waiter, holder(5, 30, 99)])).toEqual([BREACHES.own]);
  expect(rulesOf([holder(1, 10, 35), waiter, holder(5, 30, 99)])).toEqual([]);
});

test("a slot has to be below its caller's limit", () => {
  expect(rulesOf([holder(2, 10, 99, [2])])).toEqual([BREACHES.slot]);
  expect(rulesOf([holder(2, 10, 99, [1])])).toEqual([]);
});

test('the latest limit applies to all permits, unless a higher one may have come later', () => {
  const calls = [holder(5, 10, 99), holder(5, 20, 99), holder(2, 30, 99)];
  expect(rulesOf(calls)).toEqual([BREACHES.total]);
  expect(rulesOf([...calls, { id: 'waits', limit: 5, permits: 1, from: 25, to: 50 }])).toEqual([]);
});

test("an operator's limit caps every caller until it is removed, and revokes nothing", () => {
  const calls = [holder(5, 10, 99), holder(4, 30, 99)];
  expect(rulesOf(calls, override(20, 1))).toEqual([BREACHES.total]);
  expect(rulesOf(calls, override(20, 1), override(25))).toEqual([]);
  expect(rulesOf(calls, override(40, 1))).toEqual([]);
  expect(rulesOf(calls, { ...override(20, 1), to: Infinity })).toEqual([]);
});

test("an operator's limit raises only the limit that was passed last", () => {
  const later = [holder(1, 40, 99), holder(1, 50, 99)];
  expect(rulesOf([holder(2, 10, 15), holder(1, 20, 25), ...later], override(30, 5))).toEqual([]);
  expect(rulesOf([holder(1, 10, 15), holder(2, 20, 25), ...later], override(30, 5))).toEqual([BREACHES.own]);
});
