import { expect, test } from 'vitest';
import { inVirtualTime } from './distant.ts';

test('a call of a nearly full semaphore over a quorum seldom needs a second attempt', () =>
  inVirtualTime(async (open) => {
    const [others, ours] = [open({ nodes: 3 }), open({ nodes: 3 })];
    const options = { limit: 40, renew: false, ttlMs: 600_000 };
    await others.holdfast.semaphore('pool', options).acquire(36);
    const call = () => ours.holdfast.semaphore('pool', options).use(() => {});
    for (let i = 0; i < 10; i++) await call();
    const before = ours.sent.length;
    for (let i = 0; i < 20; i++) await call();
    // A vote and a release on each of the three nodes make six.
    expect((ours.sent.length - before) / 20).toBeLessThan(7);
  }));
