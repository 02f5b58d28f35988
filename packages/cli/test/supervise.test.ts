/** How `holdfast run` divides a lease between renewing it and terminating the command. */
import { expect, test } from 'vitest';
import { killAfterMs, renewalBudgetMs } from '../src/run/supervise.ts';

test.each([100, 3_000, 9_000, 10_000, 11_000, 15_000, 30_000, 86_400_000])(
  'by default, a TTL of %i ms leaves time to reconnect, and then to kill the command',
  (ttl) => {
    expect(Math.round(renewalBudgetMs({ ttl }))).toBeGreaterThanOrEqual(ttl * 0.4);
    expect(ttl / 3 + renewalBudgetMs({ ttl }) + killAfterMs({ ttl })).toBeLessThan(ttl);
  },
);

test('--kill-after defaults to at most 5 s, and an explicit value is never shortened', () => {
  expect([30_000, 60_000].map((ttl) => killAfterMs({ ttl }))).toEqual([5_000, 5_000]);
  for (const killAfter of [0, 5_000, 60_000]) expect(killAfterMs({ ttl: 10_000, killAfter })).toBe(killAfter);
  expect(Math.round(renewalBudgetMs({ ttl: 10_000, killAfter: 5_000 }))).toBe(667);
});
