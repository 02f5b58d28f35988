/** The loss reason when the holder checks only after all deadlines have passed, on a manual clock. */
import { expect, it } from 'vitest';
import type { LeaseLostReason } from '../../src/errors.ts';
import { Watchdog } from '../../src/lease/watchdog.ts';
import { RenewalScheduler } from '../../src/session/renewal-scheduler.ts';

function heldFor600Ms() {
  const clock = { ms: performance.now() + 1e9, now: () => clock.ms };
  const reasons: LeaseLostReason[] = [];
  const watched = {
    limits: (deadlineAt: number) => ({ deadlineAt, wasResent: () => false }),
    renew: async () => 'renewed' as const,
    renewed: () => {},
    unknown: () => {},
    lost: (reason: LeaseLostReason) => void reasons.push(reason),
  };
  const watch = {
    ttlMs: 300,
    startedAt: clock.ms,
    leaseMs: 300,
    renew: true,
    maxHoldEndsAt: clock.ms + 600,
    maxHoldMs: 600,
  };
  return {
    clock,
    reasons,
    watchdog: new Watchdog(watch, clock, new RenewalScheduler(clock, () => {}), () => watched),
  };
}

it('a lease that nobody renewed in time has expired, even if its maxHoldMs is over by then', () => {
  const { clock, reasons, watchdog } = heldFor600Ms();
  clock.ms += 700;
  watchdog.check();
  expect(reasons).toEqual(['expired']);
});

it('a lease that was renewed up to its maxHoldMs ends for that reason', async () => {
  const { clock, reasons, watchdog } = heldFor600Ms();
  for (const ms of [200, 200]) {
    clock.ms += ms;
    expect(await watchdog.renewNow()).toBe('renewed');
  }
  clock.ms += 300;
  watchdog.check();
  expect(reasons).toEqual(['max-hold']);
});

it('a stopped watchdog reports no loss, even if its timer still fires', () => {
  const { clock, reasons, watchdog } = heldFor600Ms();
  watchdog.stop();
  watchdog.stopRenewing();
  clock.ms += 700;
  watchdog.timeUp();
  expect(reasons).toEqual([]);
});
