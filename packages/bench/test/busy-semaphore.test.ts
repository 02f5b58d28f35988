import { expect, test } from 'vitest';
import { busySemaphore } from '../src/parts/busy-semaphore/busy-semaphore.ts';
import { type Call, figuresOf, idleGaps } from '../src/parts/busy-semaphore/figures.ts';
import { headlineOf } from '../src/report/headline.ts';

const call = (arrivedAt: number, startedAt: number): Call => ({
  arrivedAt,
  startedAt,
  endedAt: startedAt + 100,
});
/** They hold both permits, until 100 and 110. */
const holders = [call(0, 0), call(10, 10)];

test('a gap lasts from the end of one holder to the start of the next, in any order of service', () => {
  expect(idleGaps([...holders, call(20, 102), call(30, 115)], { limit: 2 })).toEqual([2, 5]);
  expect(idleGaps([...holders, call(20, 115), call(30, 102)], { limit: 2 })).toEqual([2, 5]);
});

test('a permit that nobody waits for has no gap', () => {
  expect(idleGaps([...holders, call(20, 112), call(150, 152)], { limit: 2 })).toEqual([12]);
});

test('counts only the gaps with enough waiters', () => {
  expect(idleGaps([...holders, call(20, 102), call(30, 115)], { limit: 2, minWaiters: 2 })).toEqual([2]);
});

test('rejects a run that has exceeded the limit', () => {
  expect(() => figuresOf([...holders, call(20, 99)], 2)).toThrow('more than 2 callers worked at once');
});

test('counts waits from the arrival, and leaves out a gap that did not occur', () => {
  expect(figuresOf([...holders, call(13, 103)], 2)).toEqual({
    mean: 30,
    p50: 0,
    p99: 90,
    workMs: 100,
    gapMs: 3,
  });
});

test('a quick run fills the semaphore rows of the first table for both libraries', {
  tags: ['nightly'],
  timeout: 120_000,
}, async () => {
  const settings = { quick: true, progress: () => {} };
  const { rows } = headlineOf(await busySemaphore.run(settings));
  // Whether a figure is marked as noisy depends on the machine.
  const figure = expect.stringMatching(/^(† )?\d/);
  expect(rows).toEqual(Array(4).fill([expect.stringContaining('semaphore'), figure, figure, '', '']));
});
