import { describe, expect, it } from 'vitest';
import { type Fleet, type Plan, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { trafficDuring } from './harness/traffic.ts';

const CLEAN = { code: 0, signal: null };

async function startSale(fleet: Fleet, plan: Plan) {
  const [seller, next] = fleet.replicas;
  const sold = seller.call('sell', plan);
  await fleet.journal.started();
  return { seller, sold, next };
}

describe.concurrent('graceful shutdown', () => {
  it('completes every sale that has started during a rolling restart', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const replies = await trafficDuring(
      fleet,
      (replica) => replica.call('sell', { ms: 100 }),
      () => fleet.rollingRestart(),
    );
    const sold = replies.filter(({ error }) => !error);
    expect(sold.length).toBeGreaterThan(0);
    expect(fleet.journal.outcomes()).toEqual(sold.map(() => 'done'));
    expect(fleet.journal.peak()).toBe(1);
  });

  it('rejects a waiting caller, and exits without waiting for the holder', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const { next } = await startSale(fleet, { until: 'never' });
    const waiting = next.call('sell');
    await fleet.queued('till', 1);
    await next.terminate();
    expect(await waiting).toMatchObject({ error: { code: 'HOLDFAST_CLOSED' } });
    expect(await next.exited).toEqual(CLEAN);
  });

  it('serves an open request that is still waiting for its lock', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const { seller, next } = await startSale(fleet, { until: 'finish' });
    const response = next.call('request');
    await fleet.queued('till', 1);
    await next.terminate();
    seller.open('finish');
    expect(await response).toEqual({ value: 1 });
    expect(await next.exited).toEqual(CLEAN);
  });

  it('ends work that outlasts the grace period before the next holder starts', async () => {
    await using fleet = await startFleet('graceful-shutdown', { options: SHORT_TTL });
    const { seller, next } = await startSale(fleet, { until: 'never', ignoresSignal: true });
    const sold = next.call('sell');
    await seller.call('setGrace', 500);
    await seller.terminate();
    expect(await seller.exited).toEqual({ code: 1, signal: null });
    expect(await sold).not.toHaveProperty('error');
    expect(fleet.journal.outcomes()).toEqual(['killed', 'done']);
    expect(fleet.journal.peak()).toBe(1);
  });

  it.for(['READONLY', 'OOM', 'an outage'] as const)(
    'finishes the sale and exits during %s',
    async (fault) => {
      await using fleet = await startFleet('graceful-shutdown', { options: { ttlMs: 60_000 } });
      const { seller } = await startSale(fleet, { until: 'finish' });
      const heal = await fleet.fault(fault);
      await seller.terminate();
      seller.open('finish');
      expect(await seller.exited).toEqual(CLEAN);
      expect(fleet.journal.outcomes()).toEqual(['done']);
      await heal();
    },
  );
});
