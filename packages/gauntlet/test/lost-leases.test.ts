import { expect, it } from 'vitest';
import { lostLeases, tooManyLost } from '../src/check/lost-leases.ts';
import { evidenceFrom, late, lease } from './history.ts';

const lost = lease({ id: 'L', got: 10, token: 1, lost: 210, released: 220, outcome: 'expired' });

it('allows a rolling restart to end one lease in 50', () => {
  const kept = (length: number) =>
    Array.from({ length }, (_, i) => lease({ id: String(i), got: 10, token: 1, released: 20 }));
  expect(tooManyLost(evidenceFrom([lost, ...kept(49)]))).toEqual([]);
  expect(tooManyLost(evidenceFrom([lost, ...kept(48)])).map(({ check }) => check)).toEqual(['C10']);
});

it('does not count a lease whose own process stalled for over a third of its last ttl', () => {
  expect(lostLeases(evidenceFrom([lost, late(100, 167)]))).toHaveLength(0);
  expect(lostLeases(evidenceFrom([lost, late(100, 166)]))).toHaveLength(1);
  expect(lostLeases(evidenceFrom([lost, late(100, 200, 2)]))).toHaveLength(1);
});
