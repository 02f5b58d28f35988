/** The checks of the scenario `stopping`, at their limits. */
import { describe, expect, it } from 'vitest';
import { handOffs, liveness } from '../src/check/liveness.ts';
import { overlappingWork, slowStops } from '../src/check/overlapping-work.ts';
import { verdictOn } from '../src/check/verdict.ts';
import { event, evidenceFrom, injection, late, lease, ns } from './history.ts';

const visit = (id: string, from: number, to: number, fields = {}) =>
  event(to, 'visit', { id, name: 'a', permits: 1, from: ns(from), ...fields });

/** Its lease expires at 210, and its work goes on until 400. */
const SLOW = [...lease({ id: 'A', got: 10, token: 1, lost: 210, released: 401 }), visit('A', 11, 400)];
const next = (at: number, fields = {}) => [
  ...lease({ id: 'B', requestedAt: 20, got: at, token: 2, released: at + 100, pid: 2 }),
  visit('B', at, at + 99, { pid: 2, ...fields }),
];

describe('C19, overlapping work', () => {
  const checks = (...args: Parameters<typeof evidenceFrom>) =>
    overlappingWork(evidenceFrom(...args)).map(({ check }) => check);

  it('finds a holder that is still stopping, which the checks of the leases accept', () => {
    expect(checks([SLOW, next(399)])).toEqual(['C19']);
    expect(verdictOn(evidenceFrom([SLOW, next(399)])).violations).toEqual([]);
  });

  it('accepts a holder that has stopped in time', () => {
    expect(checks([SLOW, next(400)])).toEqual([]);
  });

  it('adds up the permits of each name', () => {
    expect(checks([SLOW, next(300)], 2)).toEqual([]);
    expect(checks([SLOW, next(300, { permits: 2 })], 2)).toEqual(['C19']);
    expect(checks([SLOW, next(300, { name: 'b' })])).toEqual([]);
  });

  it('excuses only as much as the holder has stalled since its lease expired', () => {
    expect(checks([SLOW, next(300), late(220, 320)])).toEqual([]);
    expect(checks([SLOW, next(300), late(220, 319)])).toEqual(['C19']);
    expect(checks([SLOW, next(300), late(100, 300)])).toEqual(['C19']);
    expect(checks([SLOW, next(300), late(220, 320, 2)])).toEqual(['C19']);
  });

  it('excuses the stall that has delayed the signal of work without a recorded lease', () => {
    const work = [event(320, 'stopping', { id: 'A' }), visit('A', 11, 400)];
    expect(checks([work, next(300), late(210, 310)])).toEqual([]);
    expect(checks([work, next(300), late(100, 200)])).toEqual(['C19']);
  });
});

it('counts a holder that works on after its loss only if another caller waits', () => {
  expect(slowStops(evidenceFrom([SLOW, next(400)])).map(({ id }) => id)).toEqual(['A']);
  expect(slowStops(evidenceFrom([SLOW]))).toEqual([]);
});

it('lets a lock stay free for its cooldown after a fault, and for no longer (C6)', () => {
  const checks = (at: number) => {
    const evidence = { ...evidenceFrom([SLOW, next(at), injection(100, 210)]), cooldownMs: 500 };
    return liveness(handOffs(evidence), evidence).map(({ check }) => check);
  };
  expect(checks(960)).toEqual([]);
  expect(checks(961)).toEqual(['C6']);
});
