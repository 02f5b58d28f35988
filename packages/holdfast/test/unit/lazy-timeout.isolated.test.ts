/** Lazy timeouts are usually cleared, but must fire on time if they are not. */

import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { LazyTimeout } from '../../src/util/lazy-timeout.ts';

afterEach(() => void vi.useRealTimers());

/** Hides that the timers are fake, so that the shared timer is used. */
function controlTime(): void {
  vi.useFakeTimers();
  Reflect.deleteProperty(setTimeout, 'clock');
}

/** Resolves with how late the timeout fired. */
function late(ms: number): Promise<number> {
  const startedAt = performance.now();
  return new Promise((resolve) => {
    new LazyTimeout({ timeUp: () => resolve(performance.now() - startedAt - ms) }, startedAt + ms, true);
  });
}

it.each([1, 19, 21, 60])('a timeout of %i ms fires after that time', async (ms) => {
  controlTime();
  const lateMs = late(ms);
  vi.runAllTimers();
  expect(await lateMs).toBe(0);
});

it('a cleared timeout never fires, with or without its own timer, even if another timeout clears it', () => {
  controlTime();
  const fired: string[] = [];
  const timeout = (name: string, ms: number) =>
    new LazyTimeout({ timeUp: () => void fired.push(name) }, performance.now() + ms, false);
  timeout('without its own timer', 30).clear();
  const old = timeout('old', 90);
  vi.advanceTimersByTime(40);
  old.clear();
  vi.runAllTimers();
  const twin = { other: undefined as LazyTimeout | undefined, timeUp: () => twin.other?.clear() };
  new LazyTimeout(twin, performance.now() + 21, false);
  twin.other = timeout('cleared by its twin', 21);
  // Both are due when the shared timer fires.
  using _paused = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 50);
  vi.runAllTimers();
  expect(fired).toEqual([]);
});

it('all overdue timeouts fire immediately after a stall', async () => {
  const fired: number[] = [];
  const now = performance.now();
  for (const ms of [25, 40]) new LazyTimeout({ timeUp: () => void fired.push(ms) }, now + ms, false);
  const until = now + 60;
  while (performance.now() < until);
  await new Promise((resolve) => setTimeout(resolve, 0));
  expect(fired).toEqual([25, 40]);
});

it('an already expired timeout fires immediately, without a negative delay', async () => {
  const asked = vi.spyOn(globalThis, 'setTimeout');
  try {
    expect(await Promise.race([late(-5), sleep(10, 'too late')])).not.toBe('too late');
    for (const [, ms] of asked.mock.calls) expect(ms).toBeGreaterThanOrEqual(1);
  } finally {
    asked.mockRestore();
  }
});

it('fires after the fake timers of an earlier timeout were uninstalled', async () => {
  controlTime();
  new LazyTimeout({ timeUp: () => {} }, performance.now() + 100, false);
  vi.useRealTimers();
  expect(await Promise.race([late(300), sleep(800, 'too late')])).not.toBe('too late');
});
