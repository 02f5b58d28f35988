import { expect, test, vi } from 'vitest';
import { inVirtualTime, sleep } from './distant.ts';

test('a long wait after a short one does not set a timer every few milliseconds', () =>
  inVirtualTime(async (open) => {
    const [theirs, ours] = [open().holdfast.lock('job'), open().holdfast.lock('job')];
    const lease = await theirs.acquire({ ttlMs: 600_000 });
    // Its end starts the timer that closes an idle subscriber.
    await expect(ours.acquire({ waitMs: 100 })).rejects.toThrow('others hold it');
    const waiting = ours.acquire({ waitMs: 60_000 });
    using timers = vi.spyOn(globalThis, 'setTimeout');
    await sleep(10_000);
    expect(timers.mock.calls.length).toBeLessThan(1_000);
    await lease.release();
    await waiting;
  }));
