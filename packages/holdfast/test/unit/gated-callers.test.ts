import { describe, expect, it } from 'vitest';
import { type GatedCaller, GatedCallers } from '../../src/acquire/flow/gated-callers.ts';

/** Returns the positions of the callers that `admit` lets go. */
function admitted(callers: Partial<GatedCaller>[], admit: (gated: GatedCallers) => unknown): number[] {
  const gated = new GatedCallers();
  const order: number[] = [];
  const usual = {
    names: ['a'],
    admission: new Promise(() => {}),
    leavesAt: Infinity,
    requests: 1,
    onSilence() {},
  };
  for (const [i, caller] of callers.entries()) gated.add({ ...usual, admit: () => order.push(i), ...caller });
  admit(gated);
  return order;
}

describe('a group of gated callers', () => {
  const ofTwo = (gated: GatedCallers) => gated.admitGroup({ size: 2, neededMs: 100 }, 0);

  it('passes over only as many as do not fit', () => {
    expect(admitted([{ leavesAt: 50 }, { leavesAt: 50 }, {}], ofTwo)).toEqual([1, 2]);
  });

  it('passes over one that has time for only some of its requests', () => {
    expect(admitted([{ leavesAt: 150 }, { leavesAt: 150, requests: 3 }, {}], ofTwo)).toEqual([0, 2]);
  });
});

describe('a caller that cannot wait for the next group', () => {
  const leaver = { hasLastChance: () => true };
  const leavers = (gated: GatedCallers) => gated.admitExpiring(100);

  it('follows the earlier callers for its name', () => {
    expect(admitted([{}, { names: ['b'] }, leaver, {}], leavers)).toEqual([0, 2]);
  });

  it('does not take a burst with it', () => {
    expect(admitted([...Array(500).fill({}), leaver], leavers)).toEqual([]);
  });
});

it('forgets when signals have aborted once nobody is gated', () => {
  const gated = new GatedCallers();
  gated.abortsAfterMs.set('bucket', 100);
  gated.admitAll();
  expect(gated.abortsAfterMs.size).toBe(0);
});
