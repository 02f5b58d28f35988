/**
 * `holdfast.all()` with semaphores: while it waits, others can use the permits, and it still gets its turn.
 */
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Holdfast, Semaphore } from '../../src/index.ts';
import { withResolvers } from '../../src/util/resolvers.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { open } from './support/instance.ts';
import { freshName } from './support/server.ts';

const server = sharedServer();

const OPTIONS = { waitMs: Infinity, ttlMs: 600_000 };
const untilState = (semaphore: Semaphore, state: { held?: number; queueLength?: number }) =>
  eventually(async () => expect(await semaphore.inspect()).toMatchObject(state), { withinMs: 30_000 });

describe.concurrent.each([
  { order: 'before', total: 'global' },
  { order: 'after', total: 'total' },
])("the total limit's key sorts $order the tenant's", ({ total: word }) => {
  function limits(holdfast: Holdfast, id: string) {
    return {
      total: holdfast.semaphore(`${id}:${word}`, { limit: 3 }),
      tenant: holdfast.semaphore(`${id}:tenant:busy`, { limit: 1 }),
      quiet: holdfast.semaphore(`${id}:tenant:quiet`, { limit: 1 }),
    };
  }

  it.for([false, true])(
    "a tenant's backlog leaves the total to others (localTurns: %s)",
    async (localTurns) => {
      await using one = await open(server.port, { ...OPTIONS, localTurns });
      const { holdfast } = one;
      const { total, tenant, quiet } = limits(holdfast, freshName());
      const work = withResolvers<void>();
      const jobs = Array.from({ length: 20 }, () => holdfast.all([total, tenant]).use(() => work.promise));
      await untilState(tenant, { held: 1, queueLength: 1 });
      await holdfast.all([total, quiet]).use(() => untilState(total, { held: 2, queueLength: 0 }));
      work.resolve();
      await Promise.all(jobs);
    },
  );

  it("a tenant's backlog holds nothing while the total is used up, and does not fill its queue", {
    tags: ['extended'],
  }, async () => {
    await using one = await open(server.port, OPTIONS);
    const { holdfast } = one;
    const { total, tenant, quiet } = limits(holdfast, freshName());
    const others = await total.acquire(3);
    const work = withResolvers<void>();
    const abort = new AbortController();
    const call = (options = {}) => holdfast.all([total, tenant]).use(() => work.promise, options);
    const jobs = Array.from({ length: 10 }, () => call());
    const [late, aborted] = [call({ waitMs: 3_000 }), call({ signal: abort.signal })];
    await untilState(total, { queueLength: 1 });
    await untilState(tenant, { held: 0, queueLength: 0 });
    abort.abort('gone');
    await expect(aborted).rejects.toBe('gone');
    await expect(late).rejects.toMatchObject({ name: 'AcquireTimeoutError', lockName: total.name });
    const other = holdfast.all([total, quiet]).use(() => 'served');
    await untilState(total, { queueLength: 2 });
    await others.release();
    expect(await other).toBe('served');
    await untilState(tenant, { held: 1, queueLength: 1 });
    await untilState(total, { held: 1, queueLength: 0 });
    work.resolve();
    await Promise.all(jobs);
  });

  it.for([3, 4])(
    'a tenant with a limit of %d cannot fill the queue of the total either',
    { tags: ['extended'] },
    async (limit) => {
      await using one = await open(server.port, OPTIONS);
      const { holdfast } = one;
      const { total, quiet } = limits(holdfast, freshName());
      const large = holdfast.semaphore(`${quiet.name}:large`, { limit });
      let started = 0;
      const others = await total.acquire(3);
      const jobs = Array.from({ length: 60 }, () => holdfast.all([total, large]).use(() => started++));
      await untilState(total, { queueLength: 3 });
      const other = holdfast.all([total, quiet]).use(() => started);
      await untilState(total, { queueLength: 4 });
      await others.release();
      expect(await other).toBeLessThan(20);
      await Promise.all(jobs);
    },
  );

  it('a drain rejects the callers that wait in the process', async () => {
    await using one = await open(server.port, OPTIONS);
    await using other = await open(server.port, OPTIONS);
    const id = freshName();
    const { total, tenant } = limits(one.holdfast, id);
    await limits(other.holdfast, id).total.acquire(3);
    const call = () =>
      one.holdfast
        .all([total, tenant])
        .use(() => {})
        .catch((error) => error.name);
    const calls = [call(), call(), call()];
    await untilState(total, { queueLength: 1 });
    await one.holdfast.close({ drainMs: 600_000 });
    expect(await Promise.all(calls)).toEqual(Array(3).fill('ClosedError'));
  });

  it('gets both although each always has a queue of its own', async () => {
    await using one = await open(server.port, OPTIONS);
    const { total, tenant } = limits(one.holdfast, freshName());
    let isDone = false;
    const keepBusy = async (semaphore: Semaphore) => {
      while (!isDone) await semaphore.use((lease) => lease.renew());
    };
    const others = Array.from({ length: 10 }, () => [keepBusy(total), keepBusy(tenant)]).flat();
    for (let i = 0; i < 5; i++)
      await one.holdfast.all([{ semaphore: total, permits: 2 }, tenant]).use(() => {});
    isDone = true;
    await Promise.all(others);
    await untilState(total, { held: 0, queueLength: 0 });
  });

  /** Makes a call lose its turn twice, so that it keeps the tenant's permit while it waits for the total. */
  async function insisting(holdfast: Holdfast, other: Holdfast, id: string, signal?: AbortSignal) {
    const { total, tenant } = limits(other, id);
    const own = limits(holdfast, id);
    let blocker = await total.acquire(3);
    const call = holdfast.all([own.total, own.tenant]).use(() => 'ran', { signal });
    for (const [waitsFor, next, permits] of [
      [total, tenant, 1],
      [tenant, total, 3],
    ] as const) {
      await untilState(waitsFor, { queueLength: 1 });
      const previous = blocker;
      blocker = await next.acquire(permits);
      await previous.release();
    }
    await untilState(total, { queueLength: 1 });
    return { call, blocker, tenant, total };
  }

  it.for([true, false])(
    'lets a caller pass that takes both in the other order (detectable: %s)',
    async (isNoted) => {
      await using one = await open(server.port, OPTIONS);
      await using other = await open(server.port, OPTIONS);
      const { call, blocker, tenant } = await insisting(one.holdfast, other.holdfast, freshName());
      // In key order, it is the ordinary deadlock of two callers that disagree on the order.
      await tenant.use(() => {}, { within: isNoted && word === 'global' ? blocker : [] });
      await blocker.release();
      expect(await call).toBe('ran');
    },
  );

  it.for(['abort', 'close'])('holds nothing after an %s', async (how) => {
    await using one = await open(server.port, OPTIONS);
    await using other = await open(server.port, OPTIONS);
    const abort = new AbortController();
    const { call, tenant, total } = await insisting(one.holdfast, other.holdfast, freshName(), abort.signal);
    const failing = expect(call).rejects.toMatchObject({
      name: how === 'abort' ? 'AbortError' : 'ClosedError',
    });
    if (how === 'abort') abort.abort();
    else await one.holdfast.close({ drainMs: 600_000 });
    await failing;
    await untilState(tenant, { held: 0, queueLength: 0 });
    await untilState(total, { held: 3, queueLength: 0 });
  });

  it('a permit that is given back does not count for a rate limit', async () => {
    await using one = await open(server.port, OPTIONS);
    const { total, tenant } = limits(one.holdfast, freshName());
    const others = await total.acquire(3);
    const call = one.holdfast.all([total, tenant]).use(() => 'ran', { minHoldMs: 600_000 });
    await untilState(total, { queueLength: 1 });
    await others.release();
    expect(await call).toBe('ran');
    await untilState(tenant, { held: 1 });
  });
});
