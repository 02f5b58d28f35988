import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { peakRate } from './harness/journal.ts';
import { burst, tally, trafficDuring } from './harness/traffic.ts';

const WINDOW_MS = 200;
const FASTER = { 'rate-limit': { WINDOW_MS } };

/** The server counts whole milliseconds on its own clock. */
function expectWithinLimit({ journal }: Fleet, windowMs = WINDOW_MS): void {
  expect(peakRate(journal.runs(), windowMs - 2)).toBeLessThanOrEqual(5);
}

describe.concurrent('rate limiting', () => {
  it("makes all of 60 calls at five a second, which takes longer than the instance's waitMs", async () => {
    await using fleet = await startFleet('rate-limit', { options: { waitMs: 5_000 } });
    const replies = await burst(fleet, 20, (replica, n) => replica.call('request', n));
    expect(replies.filter(({ error }) => error)).toEqual([]);
    expect(tally(fleet.journal.outcomes())).toEqual({ done: 60 });
    expectWithinLimit(fleet, 1_000);
  });

  it('counts running calls', async () => {
    const constants = { 'rate-limit': { WINDOW_MS, TIMEOUT_MS: 600_000 } };
    await using fleet = await startFleet('rate-limit', { constants });
    void burst(fleet, 5, (replica, n) => replica.call('request', n, { until: 'never' }));
    await fleet.journal.started(5);
    await fleet.queued('crm:calls', 10, 'waiters');
    await sleep(3 * WINDOW_MS);
    expect(tally(fleet.journal.outcomes())).toEqual({ running: 5 });
    expectWithinLimit(fleet);
  });

  it('keeps to the limit during a rolling restart, and makes no call that it reports as failed', async () => {
    await using fleet = await startFleet('rate-limit', { constants: FASTER });
    const replies = await trafficDuring(
      fleet,
      (replica, n) => replica.call('request', n),
      () => fleet.rollingRestart(),
    );
    expect(tally(fleet.journal.outcomes())).toEqual({ done: replies.filter(({ error }) => !error).length });
    expectWithinLimit(fleet);
  });

  it('goes on after a replica is killed with all permits', async () => {
    await using fleet = await startFleet('rate-limit', { constants: FASTER, options: SHORT_TTL });
    const [first, second] = fleet.replicas;
    for (let n = 0; n < 10; n++) void first.call('request', n, { until: 'never' });
    await fleet.journal.started(5);
    await first.kill();
    await Promise.all(Array.from({ length: 10 }, (_, n) => second.call('request', 10 + n)));
    expect(tally(fleet.journal.outcomes())).toEqual({ killed: 5, done: 10 });
    expectWithinLimit(fleet);
  });

  it('reports the result of a call that has lost its permit', async () => {
    await using fleet = await startFleet('rate-limit', { constants: FASTER });
    const [first] = fleet.replicas;
    const reply = first.call('request', 1, { until: 'finish' });
    await fleet.journal.started();
    await fleet.server.command('DEL', 'lock:crm:calls');
    first.open('finish');
    expect(await reply).not.toHaveProperty('error');
    expect(tally(fleet.journal.outcomes())).toEqual({ done: 1 });
  });

  it('counts calls that throw, and aborts calls that hang', async () => {
    await using fleet = await startFleet('rate-limit', {
      constants: { 'rate-limit': { WINDOW_MS, TIMEOUT_MS: 3_000 } },
    });
    await burst(fleet, 5, (replica, n) => replica.call('request', n, { throws: '429' }));
    const hung = Array.from({ length: 5 }, (_, n) =>
      fleet.replicas[0].call('request', n, { until: 'never' }),
    );
    await fleet.journal.started(20);
    await Promise.all([...hung, burst(fleet, 2, (replica, n) => replica.call('request', n))]);
    expect(tally(fleet.journal.outcomes())).toEqual({ failed: 15, aborted: 5, done: 6 });
    expectWithinLimit(fleet);
  });

  it.for(['READONLY', 'OOM'] as const)('loses no waiting call to %s', async (fault) => {
    await using fleet = await startFleet('rate-limit', { constants: FASTER });
    const early = burst(fleet, 10, (replica, n) => replica.call('request', n));
    await fleet.journal.started(6);
    const heal = await fleet.fault(fault);
    const late = burst(fleet, 2, (replica, n) => replica.call('request', 30 + n));
    await eventually(() => fleet.journal.events('warning').length > 0);
    await heal();
    expect([...(await early), ...(await late)].filter(({ error }) => error)).toEqual([]);
    expect(tally(fleet.journal.outcomes())).toEqual({ done: 36 });
    expectWithinLimit(fleet);
  });

  it('follows a lower limit, with a window that is longer than the timeout', async () => {
    await using fleet = await startFleet('rate-limit', { constants: FASTER });
    await fleet.replicas[0].call('request', 'old');
    await fleet.deploy({
      'rate-limit': { PER_WINDOW: 2, WINDOW_MS: 1_500, TIMEOUT_MS: 500 },
    });
    await burst(fleet, 2, (replica) => replica.call('request', 'new', { ignoresSignal: true }));
    expect(tally(fleet.journal.outcomes('call new'))).toEqual({ done: 6 });
    expect(peakRate(fleet.journal.runs('call new'), 1_498)).toBeLessThanOrEqual(2);
  });
});
