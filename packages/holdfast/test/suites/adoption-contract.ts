/** Lease transfer: detached in one process, adopted exactly once in another. */
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { type Holdfast, type Lease, NotAdoptedError } from '../../src/index.ts';
import { type Backend, fresh, withInstances } from './backend.ts';
import { SAMPLE } from './tiers.ts';

interface Kind {
  readonly what: string;
  acquire(holdfast: Holdfast, name: string): Promise<Lease>;
  /** Makes a conflicting request. */
  next(holdfast: Holdfast, name: string, waitMs: number): Promise<Lease>;
  /** Expected fields of the lease, besides its name and token. */
  readonly shown: object;
}

const KINDS: readonly Kind[] = [
  {
    what: 'a lock',
    acquire: (holdfast, name) => holdfast.lock(name).acquire(),
    next: (holdfast, name, waitMs) => holdfast.lock(name).acquire({ waitMs }),
    shown: {},
  },
  {
    what: 'permits with slots',
    acquire: (holdfast, name) => holdfast.semaphore(name, { limit: 2, slots: true }).acquire(2),
    next: (holdfast, name, waitMs) => holdfast.semaphore(name, { limit: 2, slots: true }).acquire({ waitMs }),
    shown: { permits: 2, slots: [0, 1] },
  },
  ...(['write', 'upgradeable', 'read'] as const).map((mode) => ({
    what: `a lease in ${mode} mode`,
    acquire: (holdfast: Holdfast, name: string) => holdfast.readWrite(name)[mode].acquire(),
    next: (holdfast: Holdfast, name: string, waitMs: number) =>
      holdfast.readWrite(name).write.acquire({ waitMs }),
    shown: { mode },
  })),
];

export function adoptionContract(
  title: string,
  start: () => Promise<Backend>,
  readsAndWrites: boolean,
): void {
  describe.concurrent(`adoption: ${title}`, () => {
    let here: Holdfast;
    let there: Holdfast;
    const another = withInstances(start, (opened) => {
      ({ here, there } = opened);
    });
    const kinds = KINDS.filter(({ shown }) => readsAndWrites || !('mode' in shown));

    it.each(kinds)(
      '$what: is adopted once, with a new holderId and token, and stays held throughout',
      async (kind) => {
        const name = fresh('moves');
        const lease = await kind.acquire(here, name);
        const text = lease.detach();
        expect([lease.remainingMs(), lease.lost, lease.signal.aborted]).toEqual([0, undefined, false]);
        expect(await lease.release()).toBe('handedOver');
        const deliveries = await Promise.allSettled([here, there, there].map((one) => one.adopt(text)));
        const [adopted, ...others] = deliveries.flatMap((one) =>
          one.status === 'fulfilled' ? [one.value] : [],
        );
        expect(others).toEqual([]);
        for (const one of deliveries)
          if (one.status === 'rejected') expect(one.reason).toBeInstanceOf(NotAdoptedError);
        expect(adopted?.fencingToken).toBeGreaterThan(lease.fencingToken);
        expect(adopted?.holderId).not.toBe(lease.holderId);
        expect(JSON.parse(JSON.stringify(adopted))).toMatchObject({ name, ...kind.shown });
        await expect(kind.next(there, name, 0)).rejects.toThrow('others hold it');
        expect(await adopted?.renew()).toBe('renewed');
        const waiting = kind.next(here, name, 10_000);
        await expect(there.adopt(text)).rejects.toBeInstanceOf(NotAdoptedError);
        expect(await adopted?.release()).toBe('released');
        const next = await waiting;
        expect(next.fencingToken).toBeGreaterThan(adopted?.fencingToken ?? Number.NaN);
        await next.release();
        await expect(there.adopt(text)).rejects.toBeInstanceOf(NotAdoptedError);
      },
    );

    it('a restarted worker takes over its own lock, and no other', async () => {
      const name = fresh('again');
      const first = await here.lock(name).acquire({ identifier: 'job 17' });
      expect(await there.lock(name).tryAcquire()).toBeUndefined();
      expect(await there.lock(name).tryAcquire({ identifier: 'job 18' })).toBeUndefined();
      const again = await there.lock(name).acquire({ identifier: 'job 17' });
      expect(again.fencingToken).toBeGreaterThan(first.fencingToken);
      expect([await first.renew(), first.lost?.reason]).toEqual(['lost', 'lost']);
      expect(await again.renew()).toBe('renewed');
      // The process info is written in the background.
      await eventually(async () => expect((await here.inspect(name)).holder?.pid).toBe(process.pid));
      expect(await again.release()).toBe('released');
    });

    it(
      'a lease granted from the queue is detached with its full ttl, and its old process may close',
      SAMPLE,
      async () => {
        const [name, old] = [fresh('queued'), await another()];
        const first = await there.lock(name).acquire();
        const waiting = old.lock(name).acquire({ ttlMs: 60_000 });
        await eventually(async () => expect((await here.inspect(name)).queueLength).toBe(1));
        await first.release();
        const text = (await waiting).detach();
        await old.close();
        await eventually(async () => expect((await here.inspect(name)).remainingMs).toBeGreaterThan(30_000));
        const adopted = await there.adopt(text);
        expect((await here.inspect(name)).queueLength).toBe(0);
        expect(await adopted.release()).toBe('released');
        expect(await (await here.lock(name).acquire({ waitMs: 0 })).release()).toBe('released');
      },
    );
  });
}
