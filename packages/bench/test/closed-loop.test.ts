import { expect, test } from 'vitest';
import { countOverlaps, summarize } from '../src/closed-loop/summary.ts';
import type { Turn } from '../src/closed-loop/turn.ts';

const WINDOW = { from: 1_000, until: 2_000 };

const turn = (
  requestedAt: number,
  acquiredAt?: number,
  releasedAt?: number,
  failedAt: number[] = [],
): Turn => ({
  requestedAt,
  failedAt,
  ...(acquiredAt !== undefined && { acquiredAt }),
  ...(releasedAt !== undefined && { releasedAt }),
});

test('counts overlapping holds in any order', () => {
  expect(
    countOverlaps([
      [5, 7],
      [0, 5],
    ]),
  ).toBe(0);
  expect(
    countOverlaps([
      [4.9, 7],
      [0, 5],
    ]),
  ).toBe(1);
  expect(
    countOverlaps([
      [0, 10],
      [1, 2],
      [3, 4],
    ]),
  ).toBe(2);
});

test('an unfinished hold overlaps all later ones, and counts up to the end', () => {
  const measured = summarize([[turn(1_000, 1_500)], [turn(1_000, 1_900, 1_950)]], WINDOW);
  expect(measured).toMatchObject({ violations: 1, acquisitions: 2 });
  expect(summarize([[turn(1_000, 1_500)]], WINDOW).use).toBe(0.5);
});

test('excludes the warm-up from utilisation and waits', () => {
  const measured = summarize([[turn(0, 900, 1_100)]], WINDOW);
  expect(measured.use).toBeCloseTo(0.1);
  expect(measured).toMatchObject({ acquisitions: 0, waitMaxMs: Number.NaN });
});

test('a wait includes retries, and an unfinished one counts up to the end', () => {
  const measured = summarize([[turn(1_000, 1_400, 1_500, [1_100, 1_200]), turn(1_500)]], WINDOW);
  expect(measured).toMatchObject({ waitP50Ms: 500, waitMaxMs: 500, waitMeanMs: 450, failures: 2 });
});

test('fairness includes starved workers', () => {
  expect(summarize([[turn(1_000, 1_100, 1_200)], [turn(1_000)]], WINDOW).jain).toBe(0.5);
});

test('counts only holds above the limit as overlaps', () => {
  const three = [
    [0, 10],
    [1, 10],
    [2, 10],
  ] as const;
  expect(countOverlaps(three, 3)).toBe(0);
  expect(countOverlaps(three, 2)).toBe(1);
  expect(countOverlaps([...three.slice(0, 2), [10, 12]], 2)).toBe(0);
});

test('the utilisation of a semaphore is per permit', () => {
  expect(summarize([[turn(1_000, 1_000, 2_000)]], WINDOW, 2).use).toBe(0.5);
});

test('a weighted hold counts with all its permits, against the limit and in the utilisation', () => {
  const workers = [60, 40].map((permits) => [{ ...turn(1_000, 1_000, 1_500), permits }]);
  expect(summarize(workers, WINDOW, 100)).toMatchObject({ violations: 0, use: 0.5 });
  expect(summarize(workers, WINDOW, 99).violations).toBe(1);
});
