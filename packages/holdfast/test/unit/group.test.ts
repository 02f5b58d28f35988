import { describe, expect, it } from 'vitest';
import { nextGroup } from '../../src/acquire/flow/group.ts';

describe('the next group of gated callers', () => {
  it.for([
    ['fills 750 ms of the server', { callers: 100, costMs: 250, tookMs: 300 }, 300],
    ['does not depend on the distance', { callers: 100, costMs: 250, tookMs: 2_000 }, 300],
    ['shrinks if the server is slower', { callers: 100, costMs: 1_500, tookMs: 1_500 }, 50],
    ['leaves room for further requests', { callers: 100, requestsEach: 3, costMs: 250, tookMs: 300 }, 100],
    ['assumes the worst about an unknown cost', { callers: 100, tookMs: 1_500 }, 50],
    ['grows at most eightfold', { callers: 100, costMs: 1, tookMs: 1 }, 800],
    ['grows if a pool has reordered the pings', { callers: 100, costMs: -5, tookMs: 1 }, 800],
    ['grows although no call has come between the pings', { callers: 0, costMs: 1, tookMs: 5_000 }, 64],
    ['has at most 10,000 callers', { callers: 5_000, costMs: 1, tookMs: 1 }, 10_000],
    [
      'has at most 2,000 if the server is near',
      { callers: 1_198, costMs: 1, tookMs: 1, distanceMs: 20 },
      2_000,
    ],
    ['has more to spare round trips', { callers: 1_198, costMs: 1, tookMs: 50, distanceMs: 50 }, 5_000],
    [
      'fits the room of a server that refuses all calls',
      { callers: 100, costMs: 1, tookMs: 1, room: 30 },
      30,
    ],
    ['keeps its smallest size without any room', { callers: 100, costMs: 1, tookMs: 1, room: -5 }, 8],
    ['starts small after a silence', { callers: 0, tookMs: Infinity }, 8],
  ] as const)('%s', ([, round, size]) => {
    expect(nextGroup(round, 3_000).size).toBe(size);
  });

  it('is smaller with a short command timeout', () => {
    expect(nextGroup({ callers: 100, costMs: 250, tookMs: 300 }, 1_000).size).toBe(100);
  });

  it('passes callers over only if the server is saturated', () => {
    const neededMs = (costMs?: number) => nextGroup({ callers: 100, costMs, tookMs: 1_000 }, 3_000).neededMs;
    expect([neededMs(700), neededMs(10), neededMs()]).toEqual([1_750, -Infinity, -Infinity]);
  });

  it('passes nobody over because of a stall', () => {
    expect(nextGroup({ callers: 100, costMs: 700, tookMs: 2_500, wasDelayed: true }, 3_000).neededMs).toBe(
      -Infinity,
    );
  });
});
