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

test('a process that only waits keeps writing its process info, which would expire after an hour', () =>
  inVirtualTime(async (open) => {
    const [leader, standby] = [open().holdfast, open().holdfast];
    const lease = await leader.lock('job').acquire({ ttlMs: 600_000 });
    const waiting = standby.lock('job').acquire({ waitMs: Infinity });
    await sleep(3_700_000);
    expect((await leader.inspect('job')).queue).toMatchObject([{ waiter: { pid: process.pid } }]);
    await lease.release();
    await waiting;
  }));
