import { Holdfast } from 'holdfast';
import { afterEach, expect, it, vi } from 'vitest';
import { LOOK_BACK_MS, onReturn } from '../src/worker/on-return.ts';

/** A lease of 10 s, less the allowance for drift. */
const VALID_MS = 9_989;

afterEach(() => void vi.restoreAllMocks());

it.each([
  { afterMs: VALID_MS - 1, remainingMs: 1, aborted: false },
  { afterMs: VALID_MS + 3, remainingMs: -3, aborted: true },
  { afterMs: VALID_MS + 5_000, remainingMs: -LOOK_BACK_MS, aborted: true },
])('finds $remainingMs ms left of a real lease after $afterMs ms', async ({ afterMs, ...expected }) => {
  const start = Math.ceil(performance.now());
  const clock = vi.spyOn(performance, 'now').mockReturnValue(start);
  await using holdfast = Holdfast.inMemory({ ttlMs: 10_000 });
  holdfast.on('warning', () => {});
  const lease = await holdfast.lock('a').acquire();
  clock.mockReturnValue(start + afterMs);
  expect(onReturn(lease)).toEqual(expected);
  expect(performance.now()).toBe(start + afterMs);
});
