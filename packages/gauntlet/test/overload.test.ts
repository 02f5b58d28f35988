import { expect, test } from 'vitest';
import { overload, spikesOf } from '../src/check/overload.ts';
import { event, evidenceFrom, injection, late, lease } from './history.ts';

/** A grant every `everyMs`. */
function grants(name: string, from: number, to: number, everyMs: number) {
  return Array.from({ length: Math.ceil((to - from) / everyMs) }, (_, i) => from + i * everyMs).flatMap(
    (got) => lease({ id: `${name}:${got}`, got, token: got }).map((one) => ({ ...one, name })),
  );
}

function gaveUp(at: number, { by = 'waitMs', afterMs = 1_000, why = 'AcquireTimeoutError' } = {}) {
  const id = `impatient:${at}`;
  return [
    event(at, 'ask', { id, name: 'hot', mode: 'spike', patience: { by, ms: 1_000 } }),
    event(at + afterMs, 'none', { id, why }),
  ];
}

/** Callers arrive from 0 to 3.5 s. Grants count from 1.5 to 3.5 s, and again from 5.5 to 7.5 s. */
const spike = ({ by = 'waitMs', duringMs = 20, afterwardsMs = 20 }) =>
  evidenceFrom([
    injection(0, 4_500),
    ...[0, 2_000, 3_500].map((at) => gaveUp(at, { by })),
    grants('reference', 10, 8_000, 20),
    grants('hot', 10, 1_500, 20),
    grants('hot', 1_510, 4_500, duringMs),
    grants('hot', 5_510, 8_000, afterwardsMs),
  ]);

test('counts the grants of both names once the queue is full, and after the recovery', () => {
  expect(spikesOf(spike({ duringMs: 40, afterwardsMs: 25 }))).toEqual([
    {
      name: 'hot',
      by: 'waitMs',
      offered: 1,
      during: { served: 50, capacity: 100 },
      afterwards: { served: 80, capacity: 100 },
    },
  ]);
});

test.each([
  { what: 'a name that runs at its capacity', found: [] },
  { what: 'a third of the capacity with signals', by: 'signal', duringMs: 60, found: [] },
  { what: 'a third of the capacity with waitMs', duringMs: 60, found: [/34 grants during/] },
  { what: 'a collapse with signals', by: 'signal', duringMs: 200, found: [/10 grants during/] },
  { what: 'a name that stays slow', afterwardsMs: 100, found: [/20 grants after/] },
])('C13 judges $what', ({ found, ...history }) => {
  expect(overload(spike(history))).toEqual(
    found.map((text) => ({ check: 'C13', text: expect.stringMatching(text) })),
  );
});

test('C14 finds a ConnectionError, unless the machine stood still', () => {
  const blamed = gaveUp(0, { why: 'ConnectionError' });
  expect(overload(evidenceFrom([blamed, late(100, 200)]))).toMatchObject([{ check: 'C14' }]);
  expect(overload(evidenceFrom([blamed, late(100, 900)]))).toEqual([]);
});

test('C14 finds a caller that was rejected early', () => {
  expect(overload(evidenceFrom([gaveUp(0, { afterMs: 970 }), gaveUp(5)]))).toEqual([
    { check: 'C14', text: '1 of 2 impatient callers got an early AcquireTimeoutError' },
  ]);
});
