/** Multiple locks: atomic acquisition, deadlocks, reentrancy, and the cooldown after an expiry. */
import { describe, expect, it } from 'vitest';
import { aborted, eventually } from '../../../testkit/src/index.ts';
import {
  AcquireTimeoutError,
  DeadlockError,
  type Holdfast,
  type Lease,
  type LeaseSet,
  type Lock,
  type LockSet,
} from '../../src/index.ts';
import { type Backend, clockTick, FOREVER_MS, fresh, SHORT_WAIT_MS, withInstances } from './backend.ts';
import { SAMPLE } from './tiers.ts';

export function severalContract(title: string, start: () => Promise<Backend>): void {
  describe.concurrent(`multiple locks: ${title}`, () => {
    let here: Holdfast;
    let there: Holdfast;
    const another = withInstances(start, (opened) => {
      ({ here, there } = opened);
    });
    const isFree = async (name: string) => (await here.inspect(name)).holder === undefined;

    it('acquires all locks or none', SAMPLE, async () => {
      const [a, b, c] = [fresh('a'), fresh('b'), fresh('c')];
      const all = here.all([c, a, b, a]);
      expect(all.names).toEqual([a, b, c]);
      const leases = await all.acquire();
      expect(Object.keys(leases.fencingTokens)).toEqual([a, b, c]);
      for (const name of [a, b, c]) expect(await there.lock(name).tryAcquire()).toBeUndefined();
      expect(leases.remainingMs()).toBeGreaterThan(0);
      expect(await leases.renew()).toBe('renewed');
      expect(await leases.release()).toBe('released');
      const one = await there.lock(b).acquire();
      expect(one.fencingToken).toBeGreaterThan(leases.fencingTokens[b] ?? 0);
      expect(await all.tryAcquire()).toBeUndefined();
      expect(await isFree(a)).toBe(true);
      expect(await isFree(c)).toBe(true);
      await one.release();
    });

    it('transact() works wherever guard() does, and loses no update', SAMPLE, async () => {
      const tag = `{${fresh('bank')}}`;
      const [a, b, key] = [`${tag}:a`, `${tag}:b`, `${tag}:count`];
      const increment = (lock: Lock | LockSet) =>
        lock.transact([['GET', key]], ([count], tx) => {
          tx.write(['SET', key, Number(count) + 1, 'PX', FOREVER_MS]);
          return count;
        });
      const refusal = await here
        .lock(a)
        .use((lease) => lease.guard([['GET', key]]))
        .then(
          () => undefined,
          ({ name }: Error) => ({ name }),
        );
      if (refusal !== undefined) return await expect(increment(here.lock(a))).rejects.toMatchObject(refusal);
      expect(await increment(here.all([a, b]))).toBeNull();
      const calls = [here, there].flatMap((one) => [increment(one.lock(a)), increment(one.all([a, b]))]);
      expect((await Promise.all(calls)).sort()).toEqual(['1', '2', '3', '4']);
    });

    it('waits for a taken lock, and completes as soon as it is released', async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      const held = await there.lock(b).acquire();
      const waiting = here.all([a, b]).acquire();
      await eventually(async () => expect((await here.inspect(b)).queueLength).toBe(1));
      expect(await there.lock(a).tryAcquire()).toBeUndefined();
      await held.release();
      const leases = await waiting;
      expect(leases.fencingTokens[b]).toBeGreaterThan(held.fencingToken);
      await leases.release();
    });

    it('a failed wait releases the other parts, and names the missing one', async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      await using held = await there.lock(b).acquire();
      const waiting = here.all([b, a]).acquire({ waitMs: SHORT_WAIT_MS });
      await expect(waiting).rejects.toSatisfy(
        (error) =>
          error instanceof AcquireTimeoutError && error.lockName === b && error.waitedMs > SHORT_WAIT_MS - 10,
      );
      await eventually(async () => expect((await here.inspect(b)).queueLength).toBe(0));
      const aborting = new AbortController();
      const aborted = here.all([a, b]).acquire({ signal: aborting.signal });
      await eventually(async () => expect((await here.inspect(b)).queueLength).toBe(1));
      aborting.abort(new Error('enough'));
      await expect(aborted).rejects.toThrow('enough');
      expect(await isFree(a)).toBe(true);
      expect(held.lost).toBeUndefined();
    });

    it('an abort reason is rethrown unchanged, even if it is the error of another acquire', async () => {
      await using held = await there.lock(fresh('a')).acquire();
      const reason = await here
        .lock(held.name)
        .acquire({ waitMs: 0 })
        .catch((error: unknown) => error);
      const aborting = new AbortController();
      const waiting = here.all([held.name, fresh('b')]).acquire({ signal: aborting.signal });
      await eventually(async () => expect((await here.inspect(held.name)).queueLength).toBe(1));
      aborting.abort(reason);
      expect(await waiting.catch((error: unknown) => error)).toBe(reason);
    });

    it('callers do not deadlock, whatever order they list the parts in', async () => {
      const names = ['a', 'b', 'c'].map(fresh);
      let inside = 0;
      const alone = async (leases: LeaseSet) => {
        expect(++inside).toBe(1);
        await leases.renew();
        inside--;
      };
      const orders = [names, names.toReversed(), [names[1], names[2], names[0]] as string[]];
      const work = (holdfast: Holdfast, order: string[]) =>
        Array.from({ length: 5 }, () => holdfast.all(order, { waitMs: 30_000 }).use(alone));
      await Promise.all(orders.flatMap((order) => [...work(here, order), ...work(there, order)]));
    });

    it('large sets that overlap exclude each other, and all of them are served', async () => {
      const names = Array.from({ length: 16 }, () => fresh('row'));
      const inUse = new Set<string>();
      const alone = async ({ leases }: LeaseSet) => {
        expect(leases.filter(({ name }) => inUse.has(name))).toEqual([]);
        for (const { name } of leases) inUse.add(name);
        await leases[0]?.renew();
        for (const { name } of leases) inUse.delete(name);
      };
      const sets = [names, names.slice(8), names.filter((_, i) => i % 2), names.slice(5, 6)];
      await Promise.all(sets.flatMap((set) => [here, there].map((one) => one.all(set).use(alone))));
    });

    it('combines locks and semaphore permits', async () => {
      const [name, seats] = [fresh('lock'), fresh('seats')];
      const semaphore = here.semaphore(seats, { limit: 3 });
      const both = [here.lock(name), { semaphore, permits: 2 }];
      const leases = await here.all(both).acquire();
      expect(leases.leases.map((one) => ('permits' in one ? one.permits : 'lock'))).toEqual(['lock', 2]);
      expect(await there.semaphore(seats, { limit: 3 }).tryAcquire(2)).toBeUndefined();
      await here.all([semaphore]).use(async () => {
        expect(await here.all(both).tryAcquire()).toBeUndefined();
      });
      await leases.release();
      await here.all(both).use(() => {});
    });

    it('losing one lease aborts the signal of the set', async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      const leases = await here.all([here.lock(a, { maxHoldMs: 2_000 }), b]).acquire();
      await aborted(leases.signal);
      expect(leases.signal.reason).toMatchObject({ name: 'LeaseLostError', lockName: a, reason: 'max-hold' });
      expect(leases.lost).toBe(leases.signal.reason);
      expect(leases.remainingMs()).toBe(0);
      await leases.release();
      expect(await isFree(b)).toBe(true);
      await expect(
        here.all([a, b], { maxHoldMs: 1_500 }).use(({ signal }) => aborted(signal)),
      ).rejects.toMatchObject({ name: 'LeaseLostError', reason: 'max-hold' });
    });

    it('each lock keeps its own maxHoldMs, even if all are free', async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      const leases = await here.all([a, here.lock(b, { maxHoldMs: 2_000 })]).acquire();
      expect((await here.inspect(a)).remainingMs).toBeGreaterThan(5_000);
      expect((await here.inspect(b)).remainingMs).toBeLessThan(5_000);
      await leases.release();
    });

    it('options that an acquire omits or sets to undefined are inherited from the set', async () => {
      const all = here.all([fresh('a'), fresh('b')], { ttlMs: 60_000 });
      await using leases = await all.acquire({ ttlMs: undefined });
      expect(leases.remainingMs()).toBeGreaterThan(50_000);
    });

    it('more permits than the limit are rejected before any wait', async () => {
      const semaphore = here.semaphore(fresh('s'), { limit: 3 });
      await using held = await there.lock(fresh('a')).acquire();
      const all = here.all([held.name, { semaphore, permits: 4 }]);
      await expect(all.acquire({ waitMs: FOREVER_MS })).rejects.toThrow(RangeError);
      await expect(all.tryAcquire()).rejects.toThrow(RangeError);
    });

    it('a part of the wrong type is named in the error, and the others are released', async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      await using seat = await here.semaphore(b, { limit: 1 }).acquire();
      const told = { name: 'WrongTypeError', lockName: b };
      await expect(here.all([a, b]).acquire()).rejects.toMatchObject(told);
      await expect(here.all([a, b]).tryAcquire()).rejects.toMatchObject(told);
      expect(await isFree(a)).toBe(true);
      expect(seat.lost).toBeUndefined();
    });

    it('bad input is rejected immediately', async () => {
      const semaphore = here.semaphore(fresh('s'), { limit: 3 });
      expect(() => here.all([])).toThrow(
        'all(): expected at least one lock, name or semaphore, got an empty list',
      );
      expect(() => here.all('a' as never)).toThrow('expected a list');
      expect(() => here.all([1 as never])).toThrow('expected a list of names');
      expect(() => here.all(['a', ''])).toThrow('name');
      expect(() => here.all(['a'], { waitMS: 1 } as never)).toThrow('"waitMS" is not an option here');
      expect(() => here.all([semaphore, { semaphore, permits: 2 }])).toThrow('is listed twice');
      expect(() => here.all([{ semaphore, permits: 0 }])).toThrow('permits: expected');
      expect(() => here.all([{ semaphore, permit: 2 } as never])).toThrow('"permit" is not an option here');
      expect(() => here.all([there.lock('a')])).toThrow('belongs to another Holdfast instance');
      await expect(here.all([{ semaphore, permits: 4 }]).acquire()).rejects.toThrow(RangeError);
      await using lease = await there.lock(fresh('theirs')).acquire();
      await expect(here.lock(fresh('ours')).acquire({ within: lease })).rejects.toThrow(
        'within: expected a lease of this Holdfast instance, got one from another instance',
      );
      await expect(here.lock(fresh('ours')).acquire({ within: {} as never })).rejects.toThrow(
        'expected a lease',
      );
    });

    it('the oldest holder is not the victim, even if its wait completed the cycle', async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      const older = await here.lock(a).acquire();
      await clockTick();
      const younger = await there.lock(b).acquire();
      const first = there.lock(a).acquire({ within: younger });
      const told = first.catch((reason: unknown) => reason);
      await eventually(async () => expect((await here.inspect(a)).queueLength).toBe(1));
      const second = here.lock(b).acquire({ within: older });
      expect(await told).toBeInstanceOf(DeadlockError);
      await younger.release();
      await (await second).release();
      await older.release();
    });

    it('the younger of two deadlocked callers is the victim', SAMPLE, async () => {
      const [a, b] = [fresh('a'), fresh('b')];
      const one = await here.lock(a).acquire();
      await clockTick();
      const other = await there.lock(b).acquire();
      const first = here.lock(b).acquire({ within: one, waitMs: FOREVER_MS });
      await eventually(async () => expect((await here.inspect(b)).queueLength).toBe(1));
      const second = there.lock(a).acquire({ within: other, waitMs: FOREVER_MS });
      const error = await second.catch((reason: unknown) => reason);
      expect(error).toBeInstanceOf(DeadlockError);
      expect((error as DeadlockError).cycle).toMatchObject([
        { holds: b, waitsFor: a, process: { pid: process.pid } },
        { holds: a, waitsFor: b, process: { pid: process.pid } },
      ]);
      expect(String(error)).toMatch(/deadlock.*holds ".*" and has waited \d+ ms for ".*"; .*holds/);
      await other.release();
      const got = await first;
      await got.release();
      await one.release();
    });

    it('a caller that waits for itself is rejected, unless the lock is reentrant', async () => {
      const name = fresh('self');
      await here.lock(name).use(async (lease) => {
        await expect(here.lock(name).acquire()).rejects.toThrow('the caller already holds it');
        expect(lease.lost).toBeUndefined();
      });
      const lock = here.lock(name, { reentrant: true });
      await lock.use(async (outer) => {
        const inner = await lock.acquire();
        expect(inner.fencingToken).toBe(outer.fencingToken);
        const innermost = await lock.tryAcquire({ within: inner });
        expect(await inner.release()).toBe('released');
        expect(inner.remainingMs()).toBe(0);
        expect(outer.remainingMs()).toBeGreaterThan(0);
        expect(await there.lock(name).tryAcquire()).toBeUndefined();
        expect(await innermost?.release()).toBe('released');
        expect(await innermost?.release()).toBe('released');
      });
      expect(await isFree(name)).toBe(true);
      const left = await lock.use(() => lock.acquire());
      expect(await there.lock(name).tryAcquire()).toBeUndefined();
      expect(await left.release()).toBe('released');
      await there.lock(name).use(() => {});
    });

    it('nested waits without a cycle succeed', async () => {
      const holdfast = await another();
      const [a, b, c] = [fresh('a'), fresh('b'), fresh('c')];
      const instances = [here, there, holdfast];
      const chain = async (one: Holdfast) => {
        await one.lock(a, { waitMs: 30_000 }).use(async () => {
          await one.lock(b, { waitMs: 30_000 }).use(async () => {
            await one.lock(c, { waitMs: 30_000 }).use(() => {});
          });
        });
      };
      await Promise.all(Array.from({ length: 15 }, (_, i) => chain(instances[i % 3] as Holdfast)));
    });

    it('a wait within one lease of a set does not count as holding the others', async () => {
      const [a, b, c] = [fresh('a'), fresh('b'), fresh('c')];
      const theirs = await there.lock(c).acquire();
      const [first, second] = (await here.all([a, b]).acquire()).leases as [Lease, Lease];
      const ours = here.lock(c).acquire({ within: first });
      const next = there.lock(b).acquire({ within: theirs });
      const waitsOf = async (name: string) =>
        (await here.inspect(name)).waits.map(({ waitsFor }) => waitsFor);
      await eventually(async () => expect(await waitsOf(a)).toEqual([c, b]));
      expect(await waitsOf(b)).toEqual([]);
      await second.release();
      await (await next).release();
      await theirs.release();
      await (await ours).release();
      await first.release();
    });

    it('cooldownMs applies after an expiry, but not after a release', async () => {
      const name = fresh('cooldown');
      const lock = here.lock(name, { ttlMs: 1_000, renew: false, cooldownMs: 400 });
      await (await lock.acquire()).release();
      const began = performance.now();
      const lease = await lock.acquire();
      expect(lease.remainingMs()).toBeLessThanOrEqual(1_000);
      const next = await there.lock(name, { cooldownMs: 400 }).acquire();
      expect(performance.now() - began).toBeGreaterThan(1_390);
      expect(lease.lost).toMatchObject({ reason: 'expired' });
      expect(await lease.release()).toBe('lost');
      expect(next.lost).toBeUndefined();
      await next.release();
      await (await lock.tryAcquire())?.release();
      expect(await isFree(name)).toBe(true);
    });
  });
}
