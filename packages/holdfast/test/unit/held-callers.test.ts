import { describe, expect, it } from 'vitest';
import { type HeldCaller, HeldCallers } from '../../src/acquire/flow/held-callers.ts';

/** Returns the positions of the callers that `admit` lets go. */
function admitted(callers: Partial<HeldCaller>[], admit: (held: HeldCallers) => unknown): number[] {
  const held = new HeldCallers();
  const order: number[] = [];
  const usual = {
    names: ['a'],
    turn: new Promise(() => {}),
    leavesAt: Infinity,
    requests: 1,
    onSilence() {},
  };
  for (const [i, caller] of callers.entries()) held.add({ ...usual, admit: () => order.push(i), ...caller });
  admit(held);
  return order;
}

describe('a group of held callers', () => {
  const ofTwo = (held: HeldCallers) => held.admitGroup({ size: 2, neededMs: 100 }, 0);

  it('passes over only as many as do not fit', () => {
    expect(admitted([{ leavesAt: 50 }, { leavesAt: 50 }, {}], ofTwo)).toEqual([1, 2]);
  });

  it('passes over one that has time for only some of its requests', () => {
    expect(admitted([{ leavesAt: 150 }, { leavesAt: 150, requests: 3 }, {}], ofTwo)).toEqual([0, 2]);
  });
});

describe('a caller that cannot wait for the next group', () => {
  const leaver = { hasLastChance: () => true };
  const leavers = (held: HeldCallers) => held.admitLeavers(100);

  it('follows the earlier callers for its name', () => {
    expect(admitted([{}, { names: ['b'] }, leaver, {}], leavers)).toEqual([0, 2]);
  });

  it('does not take a burst with it', () => {
    expect(admitted([...Array(500).fill({}), leaver], leavers)).toEqual([]);
  });
});

it('forgets when signals have aborted once nobody is held', () => {
  const held = new HeldCallers();
  held.abortsAfterMs.set('bucket', 100);
  held.admitAll();
  expect(held.abortsAfterMs.size).toBe(0);
});
