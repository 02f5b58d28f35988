/** How long a lease waits for a body's clean-up, on a fake clock. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Holdfast } from '../../../src/index.ts';
import { outlastCleanUp } from '../../../src/integrations/streams/clean-up.ts';
import type { Upstream } from '../../../src/integrations/streams/upstream.ts';

/** How much later than asked each pause ends, as in a stalled process. */
const stall = vi.hoisted(() => ({ ms: 0 }));

vi.mock('../../../src/util/real-timers.ts', async (original) => ({
  ...(await original<object>()),
  realTimeout: (callback: () => void, ms: number) => setTimeout(callback, ms + stall.ms),
  realClearTimeout: (timer: NodeJS.Timeout) => clearTimeout(timer),
}));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.for([
  { wasHeard: true, stallMs: 0, limitMs: 30_000 },
  { wasHeard: false, stallMs: 0, limitMs: 5_000 },
  { wasHeard: false, stallMs: 200, limitMs: 5_000 },
])('a clean-up that never ends gets $limitMs ms if each pause is $stallMs ms late', async (row) => {
  stall.ms = 0;
  await using holdfast = Holdfast.inMemory();
  await using lease = await holdfast.lock('chat', { ttlMs: 600_000 }).acquire();
  stall.ms = row.stallMs;
  const ended = vi.fn();
  const upstream = { wasHeard: row.wasHeard } as Upstream;
  void outlastCleanUp({ lease, upstream }, () => 'stopping').then(ended);
  await vi.advanceTimersByTimeAsync(row.limitMs - 1);
  expect(ended).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(row.stallMs + 2);
  expect(ended).toHaveBeenCalled();
});
