/** Callers whose signal aborts long after their `waitMs`, so during their work. In virtual time. */
import { expect, test, vi } from 'vitest';
import * as library from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { type Call, pause, Spike } from './spike.ts';

// The library bypasses fake timers through this module. Here it has to get the virtual ones.
vi.mock('node:timers', () => ({
  default: {
    setImmediate: (run: () => void) => setImmediate(run),
    setTimeout: (run: () => void, ms: number) => setTimeout(run, ms),
    clearTimeout: (timer: NodeJS.Timeout) => clearTimeout(timer),
  },
}));

const LIMIT = 20;
const call: Call = (holdfast, work, patience) =>
  holdfast.semaphore('model', { limit: LIMIT }).use(work, patience);
const SETUP = { call, roundTripMs: 1, holdMs: 100 };

test('an overloaded semaphore finishes work that takes over half of the deadline', () =>
  Spike.play(seed, [library], SETUP, async (spike) => {
    const capacity = LIMIT / 0.6;
    const start = spike.time.now;
    await spike.openLoop(2 * capacity, 8_000, () => ({
      ...spike.abortsAfter(1_000),
      waitMs: 500,
      deadlineMs: 1_000,
      holdMs: 520 + ((spike.callers.length * 67) % 160),
    }));
    expect(spike.finished(start + 3_000, start + 8_000).perSecond / capacity).toBeGreaterThan(0.85);
  }));

test('work that always ends by an abort keeps its order while the waits are well within waitMs', () =>
  Spike.play(seed, [library], SETUP, async (spike) => {
    // A viewer comes every 100 ms and stays for 3 s, of which it waits for about one.
    const viewer = async (_: unknown, i: number) => {
      await pause(100 * i);
      return spike.call({ ...spike.abortsAfter(3_000), waitMs: 1_500, deadlineMs: 3_000, holdMs: Infinity });
    };
    const callers = await Promise.all(Array.from({ length: 80 }, viewer));
    const served = callers.map(({ servedAt = Infinity }) => servedAt);
    expect(Math.max(...callers.map(({ calledAt, servedAt = 0 }) => servedAt - calledAt))).toBeGreaterThan(
      750,
    );
    expect(served).toEqual(served.toSorted((a, b) => a - b));
  }));
