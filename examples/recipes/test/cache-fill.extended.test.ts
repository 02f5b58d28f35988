import { describe, expect, it } from 'vitest';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally, trafficDuring } from './harness/traffic.ts';

const PRODUCT = { value: { id: 1 } };

describe.concurrent('cache fill', () => {
  it('answers 900 concurrent requests with one query', async () => {
    await using fleet = await startFleet('cache-fill');
    expect(await burst(fleet, 300, (replica) => replica.call('get', 1, { ms: 100 }))).toEqual(
      Array(900).fill(PRODUCT),
    );
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('waits for a slow query if only MAX_HOLD_MS is raised', async () => {
    await using fleet = await startFleet('cache-fill', {
      options: { waitMs: 500 },
      constants: { 'cache-fill': { MAX_HOLD_MS: 60_000 } },
    });
    expect(await burst(fleet, 1, (replica) => replica.call('get', 1, { ms: 2_000 }))).toEqual(
      Array(3).fill(PRODUCT),
    );
  });

  it('queries each product once during a rolling restart', async () => {
    await using fleet = await startFleet('cache-fill');
    await trafficDuring(
      fleet,
      (replica, n) => replica.call('get', Math.floor(n / 3), { ms: 50 }),
      () => fleet.rollingRestart(),
    );
    expect(new Set(Object.values(tally(fleet.journal.runs().map(({ job }) => job))))).toEqual(new Set([1]));
    expect(new Set(fleet.journal.outcomes())).toEqual(new Set(['done']));
  });

  it.for(['killed', 'failed', 'aborted'] as const)(
    'lets another process take over from a query that ends as "%s"',
    async (outcome) => {
      await using fleet = await startFleet('cache-fill', {
        options: SHORT_TTL,
        constants: { 'cache-fill': { waitMs: 60_000 } },
      });
      const [first, ...rest] = fleet.replicas;
      const own = first.call('get', 1, { until: 'fail', throws: 'bad query' });
      await fleet.journal.started();
      const others = Promise.all(rest.map((replica) => replica.call('get', 1)));
      if (outcome === 'killed') await first.kill();
      if (outcome === 'failed') first.open('fail');
      expect(await others).toEqual([PRODUCT, PRODUCT]);
      expect(await own).toHaveProperty('error');
      expect(fleet.journal.outcomes()).toEqual([outcome, 'done']);
    },
  );

  it.for(['READONLY', 'OOM'] as const)(
    'does not stampede the database during %s, and recovers',
    async (fault) => {
      await using fleet = await startFleet('cache-fill', { constants: { 'cache-fill': { waitMs: 3_000 } } });
      const heal = await fleet.fault(fault);
      const replies = await burst(fleet, 10, (replica) => replica.call('get', 1));
      expect(replies.filter(({ error }) => !error)).toEqual([]);
      expect(fleet.journal.runs()).toEqual([]);
      await heal();
      expect(await fleet.replicas[0].call('get', 1)).toEqual(PRODUCT);
    },
  );
});
