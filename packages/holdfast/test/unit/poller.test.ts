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
