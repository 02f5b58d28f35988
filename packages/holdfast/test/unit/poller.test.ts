import { afterEach, expect, it, vi } from 'vitest';
import { Poller } from '../../src/acquire/poller.ts';

afterEach(() => vi.useRealTimers());

it('keeps polling for the next waiter after a scheduled poll has confirmed an offer', async () => {
  vi.useFakeTimers();
  const target = { shared: true };
  const position = { remainingMs: 60_000, foreign: false, rank: 0, isNew: false };
  const waiter = () => ({
    target,
    claim: {},
    state: 'queued',
    joined: true,
    lastPosition: { position },
    poll: vi.fn(async () => true),
  });
  const [first, second] = [waiter(), waiter()];
  const poller = new Poller(Date, target as never, { ensureSubscribed: () => true, pace() {} } as never);
  first.poll.mockImplementation(async () => {
    await null;
    Object.assign(first, { state: 'settled', offer: {}, grant: { leaseMs: 60_000 } });
    poller.remove(first as never);
    return false;
  });
  poller.add(first as never);
  poller.add(second as never);
  await vi.advanceTimersByTimeAsync(2_100);
  expect(first.poll).toHaveBeenCalledOnce();
  expect(second.poll).toHaveBeenCalledOnce();
});

it.each([
  ['one limit', ['_3', '_3', '_3'], [0]],
  ['different limits, or none', ['_3', '_5', '', '_3', '_5', ''], [0, 1, 2]],
  ['rising versions', ['_3_1', '_3_2', '_3_3', '_3_10', '_3_10'], [0, 3]],
  ['falling versions', ['_3_9', '_3_8', '_3_7', '_3_0'], [0, 1]],
  ['old versions with different limits', ['_3_1', '_5_2', '_3_3', '_5_4', '_7_5'], [0, 1, 4]],
  ['the highest version with different limits', ['_3_1', '_3_2', '_5_2'], [0, 1, 2]],
  ['no version among versions', ['_3_1', '_3', '_3_2', '_3', '_3_3'], [0, 1, 4]],
])('polls only for the waiters that can tell a semaphore something new: %s', async (_, parts, expected) => {
  vi.useFakeTimers();
  const target = { shared: true };
  const poller = new Poller(Date, target as never, { ensureSubscribed: () => true, pace() {} } as never);
  const polled: number[] = [];
  for (const [rank, limitPart] of parts.entries()) {
    const lastPosition = { position: { remainingMs: 60_000, foreign: false, rank, isNew: false } };
    const poll = async () => polled.push(rank) > 0;
    poller.add({ target, claim: { limitPart }, state: 'queued', joined: true, lastPosition, poll } as never);
  }
  await vi.advanceTimersByTimeAsync(1_100);
  expect(polled).toEqual(expected);
});
