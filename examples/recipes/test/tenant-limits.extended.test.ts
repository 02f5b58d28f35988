import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, type Plan, SHORT_TTL, startFleet } from './harness/fleet.ts';
import type { Replica } from './harness/replica.ts';

interface Tenant {
  id: string;
  /** Default 2. */
  limit?: number;
  changedAt?: number;
}

async function submit(replica: Replica, tenant: Tenant, count = 1, plan: Plan = {}, options = {}) {
  const { value, error } = await replica.call<string[]>('submit', tenant, count, plan, options);
  return value ?? [error?.name];
}

const done = (count: number) => Array(count).fill('done');

/** Finishes the jobs that wait for the gate, including those that start later. */
async function finishAll<T>({ replicas }: Fleet, gate: string, jobs: Promise<T>): Promise<T> {
  const timer = setInterval(() => {
    for (const replica of replicas) replica.open(gate);
  }, 20);
  return await jobs.finally(() => clearInterval(timer));
}

describe.concurrent('a limit per tenant and in total', () => {
  it('serves other tenants while one has a backlog, and keeps both limits at ten times the load', async () => {
    await using fleet = await startFleet('tenant-limits');
    const { journal, replicas } = fleet;
    const flood = (id: string) =>
      Promise.all(replicas.map((replica) => submit(replica, { id }, 20, { until: 'finish' })));
    const busy = flood('busy');
    await journal.started(2, 'busy');
    expect(await submit(replicas[1], { id: 'quiet' })).toEqual(['done']);

    const others = ['a', 'b', 'c'];
    const floods = Promise.all([busy, ...others.map(flood)]);
    await journal.started(7); // all six permits are in use
    expect((await finishAll(fleet, 'finish', floods)).flat(2)).toEqual(done(240));
    expect(journal.outcomes()).toEqual(done(241));
    expect(journal.peak()).toBe(6);
    expect(Math.max(...['busy', ...others].map((id) => journal.peak(id)))).toBe(2);
  });

  it('does not put another tenant behind a backlog while the total is used up', async () => {
    await using fleet = await startFleet('tenant-limits');
    const { journal } = fleet;
    const [a, b, c] = fleet.replicas;
    const waiting = (count: number) =>
      eventually(async () => (await a.call('waiting', ['tenant:busy', 'total'])).value === count);
    submit(a, { id: 'slow', limit: 3 }, 3, { until: 'never' });
    await journal.started(3);
    const submitBusy = (count: number) => submit(b, { id: 'busy', limit: 4 }, count, { until: 'finish' });
    const busy = [submitBusy(3)];
    await journal.started(6);
    for (let count = 1; count <= 57; count++) {
      busy.push(submitBusy(1));
      await waiting(count);
    }
    const quiet = submit(c, { id: 'quiet' });
    await waiting(58);
    // Three permits become free: one for the fourth job of the busy tenant, and the next for the quiet one.
    b.open('finish');
    expect(await quiet).toEqual(['done']);
    expect((await finishAll(fleet, 'finish', Promise.all(busy))).flat()).toEqual(done(60));
  });

  it('follows an upgrade and a downgrade, even if a process still has the old plan', async () => {
    await using fleet = await startFleet('tenant-limits');
    const { journal } = fleet;
    const [a, b, c] = fleet.replicas;
    const free = { id: 'shop', limit: 1, changedAt: 1 };
    const pro = { id: 'shop', limit: 4, changedAt: 2 };
    const before = submit(a, free, 5, { until: 'finish' });
    await journal.started();
    const after = submit(b, pro, 1, { until: 'finish' });
    await journal.started(4);
    expect((await finishAll(fleet, 'finish', Promise.all([before, after]))).flat()).toEqual(done(6));
    expect(journal.peak()).toBe(4);

    expect(await submit(c, { ...free, changedAt: 3 })).toEqual(['done']);
    const stale = await Promise.all([a, b].map((replica) => submit(replica, pro, 4, { ms: 30 })));
    expect(stale.flat()).toEqual(done(8));
    const runs = journal.runs().slice(7);
    expect(runs.filter(({ start }, i) => start < (runs[i - 1]?.end ?? 0))).toEqual([]);
  });

  it("keeps a tenant's waiting jobs within its plan if a script passes a higher limit", async () => {
    await using fleet = await startFleet('tenant-limits');
    const { journal } = fleet;
    const [a, b] = fleet.replicas;
    const jobs = submit(a, { id: 'shop' }, 6, { until: 'finish' });
    await journal.started(2);
    await fleet.queued('tenant:shop', 4, 'waiters');
    expect(await submit(b, { id: 'shop', limit: 50 })).toEqual(['done']);
    expect((await a.call('waiting', ['tenant:shop'])).value).toBe(4);
    expect(await finishAll(fleet, 'finish', jobs)).toEqual(done(6));
    // The plan's two jobs, and that of the script.
    expect(journal.peak()).toBe(3);
  });

  it('runs the next job of a tenant after one throws, hangs or is killed', async () => {
    const constants = { 'tenant-limits': { MAX_HOLD_MS: 5_000 } };
    await using fleet = await startFleet('tenant-limits', { options: SHORT_TTL, constants });
    const [a, b, c] = fleet.replicas;
    const shop = { id: 'shop', limit: 1 };
    expect(await submit(a, shop, 1, { throws: 'no such file' })).toEqual(['Error']);
    expect(await submit(b, shop, 1, { until: 'never' })).toEqual(['AbortError']);
    submit(a, shop, 1, { until: 'never' });
    await fleet.journal.started(3);
    const next = submit(c, shop);
    await a.kill();
    expect(await next).toEqual(['done']);
    expect(fleet.journal.outcomes()).toEqual(['failed', 'aborted', 'killed', 'done']);
  });

  it('runs nothing during READONLY and OOM, and carries on afterwards', async () => {
    await using fleet = await startFleet('tenant-limits');
    for (const fault of ['READONLY', 'OOM'] as const) {
      const heal = await fleet.fault(fault);
      const tries = (waitMs: number) =>
        Promise.all(fleet.replicas.map((replica) => submit(replica, { id: fault }, 1, {}, { waitMs })));
      expect((await tries(2_000)).flat()).toEqual(Array(3).fill('ServerRefusedError'));
      await heal();
      expect((await tries(100_000)).flat()).toEqual(done(3));
    }
    expect(fleet.journal.outcomes()).toEqual(done(6));
  });

  it('finishes running jobs in a rolling restart, within the limit', async () => {
    await using fleet = await startFleet('tenant-limits');
    const shop = { id: 'shop', limit: 1 };
    for (const [i, old] of fleet.replicas.entries()) {
      submit(old, shop, 1, { until: 'finish' });
      await fleet.journal.started(2 * i + 1);
      const fresh = await fleet.start();
      await old.terminate();
      const next = submit(fresh, shop);
      await fleet.queued('tenant:shop', 1, 'waiters');
      expect(await submit(fresh, shop, 1, {}, { waitMs: 0 })).toEqual(['AcquireTimeoutError']);
      old.open('finish');
      expect(await next).toEqual(['done']);
      expect(await old.exited).toEqual({ code: 0, signal: null });
    }
    expect(fleet.journal.outcomes()).toEqual(done(6));
    expect(fleet.journal.peak()).toBe(1);
  });

  it('follows a higher total after a deployment', { tags: ['nightly'] }, async () => {
    await using fleet = await startFleet('tenant-limits');
    const tenant = { id: 'big', limit: 20 };
    await submit(fleet.replicas[0], tenant);
    await fleet.deploy({ 'tenant-limits': { TOTAL: 9 } });
    const jobs = submit(fleet.replicas[0], tenant, 15, { until: 'finish' });
    await fleet.journal.started(10);
    expect(await finishAll(fleet, 'finish', jobs)).toEqual(done(15));
    expect(fleet.journal.peak()).toBe(9);
  });
});
