import { expect, test } from 'vitest';
import { recovery } from '../src/check/recovery.ts';
import { event, evidenceFrom, injection, write } from './history.ts';

/** Orders count if they arrive from 32 to 42 s. */
const FAULT = injection(0, 12_000);

/** 100 orders that arrive at this time, of which some write to the resource. */
function orders(at: number, written: number, { afterMs = 20, accepted = true } = {}) {
  const ids = Array.from({ length: 100 }, (_, i) => `${at}:${i}`);
  return [
    ...ids.map((id) => event(at, 'order', { id })),
    ...ids.slice(0, written).map((id) => write(at + afterMs, id, 1, accepted)),
  ];
}

test('accepts nine tenths of the offered work, whatever failed during the recovery', () => {
  expect(recovery(evidenceFrom([FAULT, orders(31_000, 0), orders(33_000, 90)]))).toEqual([]);
});

test('counts earlier orders if less time is allowed', () => {
  const evidence = evidenceFrom([FAULT, orders(23_000, 0), orders(33_000, 100)]);
  expect(recovery(evidence)).toEqual([]);
  expect(recovery(evidence, 10_000)).toEqual([
    { check: 'C17', text: '10 s after the fault, 0 of 100 orders finished' },
  ]);
});

test.each([
  { what: 'less than nine tenths', history: [orders(33_000, 89)] },
  { what: 'writes that the resource refused', history: [orders(33_000, 100, { accepted: false })] },
  {
    what: 'only old orders finishing',
    history: [orders(30_000, 100, { afterMs: 5_000 }), orders(33_000, 0)],
  },
  { what: 'a recovery that comes too late', history: [orders(33_000, 85), orders(43_000, 100)] },
  { what: 'workers that take no more orders', history: [] },
])('reports $what', ({ history }) => {
  expect(recovery(evidenceFrom([FAULT, ...history]))).toMatchObject([{ check: 'C17' }]);
});
