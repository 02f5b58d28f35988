import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, startFleet } from './harness/fleet.ts';
import { burst } from './harness/traffic.ts';

const OLD = { value: 'old' };

const start = (MAX_HOLD_MS = 60_000) =>
  startFleet('stale-while-refreshing', {
    constants: { 'stale-while-refreshing': { FRESH_MS: 600_000, MAX_HOLD_MS, waitMs: 60_000 } },
  });

/** The state after `FRESH_MS`: the last value is still there, and no result is kept. */
const makeStale = (fleet: Fleet) => fleet.server.command('SET', 'rates:last', 'old');

async function untilRefreshed(fleet: Fleet): Promise<void> {
  for (const replica of fleet.replicas)
    await eventually(async () => (await replica.call('get', 'new')).value === 'new', { withinMs: 45_000 });
}

describe.concurrent('serving a stale value while refreshing', () => {
  it('downloads the first value once, and again only when it is no longer fresh', async () => {
    await using fleet = await startFleet('stale-while-refreshing', {
      constants: { 'stale-while-refreshing': { FRESH_MS: 1_000, MAX_HOLD_MS: 60_000 } },
    });
    const first = burst(fleet, 1, (replica) => replica.call('get', 'old', { until: 'finish' }));
    const run = await fleet.journal.started();
    await fleet.queued('rates', 2);
    fleet.replicaOf(run).open('finish');
    expect(await first).toEqual([OLD, OLD, OLD]);
    expect(fleet.journal.outcomes()).toEqual(['done']);
    await untilRefreshed(fleet);
    const [cold, refresh] = fleet.journal.runs();
    // A result's age is accurate to a round trip, so the bound leaves a margin.
    expect(Number(refresh?.start) - Number(cold?.end)).toBeGreaterThan(500);
  });

  it('answers with the stale value while one download is running', async () => {
    await using fleet = await start();
    await makeStale(fleet);
    const replies = await burst(fleet, 30, (replica) => replica.call('get', 'new', { until: 'finish' }));
    expect(replies).toEqual(Array(90).fill(OLD));
    fleet.replicaOf(await fleet.journal.started()).open('finish');
    await untilRefreshed(fleet);
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it.for([
    { outcome: 'failed', plan: { throws: 'the bank is down' }, maxHoldMs: 60_000 },
    { outcome: 'aborted', plan: { until: 'never' }, maxHoldMs: 3_000 },
  ])(
    'keeps the stale value and logs a download that ends as $outcome',
    async ({ outcome, plan, maxHoldMs }) => {
      await using fleet = await start(maxHoldMs);
      await makeStale(fleet);
      const [first] = fleet.replicas;
      expect(await first.call('get', 'bad', plan)).toEqual(OLD);
      await eventually(() => first.worker.stderr.includes('The refresh failed'), { withinMs: 45_000 });
      expect(await first.call('get', 'new')).toEqual(OLD);
      await untilRefreshed(fleet);
      expect(fleet.journal.outcomes()).toEqual([outcome, 'done']);
    },
  );

  it('serves a fresh value although MAX_AGE_MS is shorter than FRESH_MS', async () => {
    const constants = { 'stale-while-refreshing': { FRESH_MS: 600_000, MAX_AGE_MS: 100 } };
    await using fleet = await startFleet('stale-while-refreshing', { constants });
    await fleet.replicas[0].call('get', 'old');
    await eventually(async () => (await fleet.server.command('EXISTS', 'rates:last')) === 0);
    expect(await fleet.replicas[1].call('get', 'new')).toEqual(OLD);
  });
});
