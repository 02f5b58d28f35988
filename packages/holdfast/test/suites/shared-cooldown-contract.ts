/** `cooldownMs` means the same for a semaphore and a read-write lock as for a lock. */
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Holdfast, Lease, ReadWriteOptions } from '../../src/index.ts';
import { type Backend, FOREVER_MS, fresh, SHORT_TTL_MS, withInstances } from './backend.ts';

interface Side {
  acquire(): Promise<Lease>;
  tryAcquire(): Promise<Lease | undefined>;
}

interface Kind {
  readonly kind: string;
  holder(one: Holdfast, name: string, options: ReadWriteOptions): Side;
  /** Has to wait for the holder, and sets no cooldown itself. */
  rival(one: Holdfast, name: string): Side;
  whole(one: Holdfast, name: string): ReturnType<Holdfast['semaphore' | 'readWrite']>;
}

const permits = (slots: boolean): Kind => ({
  kind: slots ? 'a slot' : 'a permit',
  holder: (one, name, options) => one.semaphore(name, { limit: 2, slots, ...options }),
  rival: (one, name) => ({
    acquire: () => one.semaphore(name, { limit: 2, slots }).acquire(2),
    tryAcquire: () => one.semaphore(name, { limit: 2, slots }).tryAcquire(2),
  }),
  whole: (one, name) => one.semaphore(name),
});

const side = (mode: 'read' | 'write' | 'upgradeable'): Kind => ({
  kind: `the ${mode} side`,
  holder: (one, name, options) => one.readWrite(name, options)[mode],
  rival: (one, name) => one.readWrite(name)[mode === 'write' ? 'read' : 'write'],
  whole: (one, name) => one.readWrite(name),
});

const COOLING = { cooldownMs: FOREVER_MS };
const EXPIRING = { ...COOLING, ttlMs: SHORT_TTL_MS, renew: false };

/** Resolves once the lease would have expired on the server too, if it had no cooldown. */
async function outlived({ signal }: { signal: AbortSignal }): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
  await new Promise((resolve) => setTimeout(resolve, SHORT_TTL_MS / 2));
}

export function sharedCooldownContract(
  title: string,
  start: () => Promise<Backend>,
  hasReadWrite: boolean,
): void {
  describe.concurrent(`cooldownMs of shared leases: ${title}`, () => {
    let here: Holdfast;
    let there: Holdfast;
    const open = withInstances(start, (opened) => {
      ({ here, there } = opened);
    });
    const sides = hasReadWrite ? [side('read'), side('write'), side('upgradeable')] : [];

    describe.each([permits(false), permits(true), ...sides])('$kind', ({ holder, rival, whole }) => {
      const isTaken = async (name: string) => {
        await using lease = await rival(there, name).tryAcquire();
        return lease === undefined;
      };

      it('is free at once after a release', async () => {
        const name = fresh('released');
        await (await holder(here, name, COOLING).acquire()).release();
        await (await rival(there, name).acquire()).release();
      });

      it('goes to a waiter only after the ttl and the cooldown, although its holder releases late', async () => {
        const [name, cooldownMs] = [fresh('expired'), 400];
        const began = performance.now();
        const lease = await holder(here, name, { ...EXPIRING, cooldownMs }).acquire();
        expect(lease.remainingMs()).toBeLessThanOrEqual(SHORT_TTL_MS);
        lease.signal.addEventListener('abort', () => void lease.release());
        await using _ = await rival(there, name).acquire();
        expect(performance.now() - began).toBeGreaterThan(SHORT_TTL_MS + cooldownMs - 10);
        expect(await lease.release()).toBe('expired');
      });

      it('cools down after a hand-off and a renewal', async () => {
        const name = fresh('handed');
        const first = await rival(there, name).acquire();
        const waiting = holder(here, name, { ...COOLING, renew: false }).acquire();
        await eventually(async () => (await whole(there, name).inspect()).queueLength === 1);
        await first.release();
        const lease = await waiting;
        await lease.renew(SHORT_TTL_MS);
        await outlived(lease);
        expect(await isTaken(name)).toBe(true);
      });

      it('cools down after close(), until an operator ends that', async () => {
        const [name, closing] = [fresh('closed'), await open()];
        const { fencingToken } = await holder(closing, name, COOLING).acquire();
        await closing.close();
        const isCooling = async () => (await whole(there, name).inspect()).cooling.length > 0;
        await eventually(isCooling);
        expect(await isTaken(name)).toBe(true);
        await whole(there, name).forceRelease(fencingToken);
        await (await rival(there, name).acquire()).release();
      });

      it('cools down after maxHoldMs', async () => {
        const name = fresh('cut-off');
        const lease = await holder(here, name, { ...COOLING, maxHoldMs: SHORT_TTL_MS }).acquire();
        await outlived(lease);
        await lease.release();
        expect(await isTaken(name)).toBe(true);
      });

      it('keeps its cooldown when it is adopted', async () => {
        const name = fresh('adopted');
        const text = (await holder(here, name, COOLING).acquire()).detach();
        const lease = await there.adopt(text, { renew: false });
        await lease.renew(SHORT_TTL_MS);
        await outlived(lease);
        await lease.release();
        expect(await isTaken(name)).toBe(true);
      });

      it('cannot be adopted during the cooldown', async () => {
        const name = fresh('too-late');
        const text = (await holder(here, name, COOLING).acquire()).detach({ ttlMs: SHORT_TTL_MS });
        const hasExpired = async () => {
          const [lease] = (await whole(there, name).inspect()).leases;
          return Number(lease?.remainingMs) < FOREVER_MS - SHORT_TTL_MS / 2;
        };
        await eventually(hasExpired);
        await expect(there.adopt(text)).rejects.toMatchObject({ name: 'NotAdoptedError' });
        expect(await isTaken(name)).toBe(true);
      });
    });

    it('the other permits of a semaphore stay available', async () => {
      const name = fresh('others');
      const lease = await here.semaphore(name, { limit: 2, slots: true, ...EXPIRING }).acquire();
      await outlived(lease);
      await using next = await there.semaphore(name, { limit: 2, slots: true }).acquire();
      expect(next.slots[0]?.slot).not.toBe(lease.slots[0]?.slot);
    });

    it.each([
      ['maxHoldMs', { maxHoldMs: 2 * SHORT_TTL_MS }],
      ['an expiry', { ttlMs: 2 * SHORT_TTL_MS, renew: false }],
    ])('every part of all() cools down after %s', async (_, options) => {
      const [lock, semaphore] = [fresh('lock'), fresh('semaphore')];
      const parts = [here.lock(lock, COOLING), here.semaphore(semaphore, { limit: 1, ...COOLING })];
      const working = here.all(parts).use(({ signal }) => once(signal, 'abort'), options);
      await expect(working).rejects.toMatchObject({ name: 'LeaseLostError' });
      expect(await there.lock(lock).tryAcquire()).toBeUndefined();
      expect(await there.semaphore(semaphore, { limit: 1 }).tryAcquire()).toBeUndefined();
    });

    if (hasReadWrite)
      it('an upgraded lease cools down as a writer, under its new token', async () => {
        const [name, closing] = [fresh('upgraded'), await open()];
        const lease = await closing.readWrite(name, COOLING).upgradeable.acquire();
        await lease.upgrade();
        await closing.close();
        const { fencingToken } = lease;
        const doc = there.readWrite(name);
        expect((await doc.inspect()).cooling).toMatchObject([{ mode: 'write', fencingToken }]);
        expect(await doc.read.tryAcquire()).toBeUndefined();
        expect(await doc.forceRelease(fencingToken)).toBe('released');
        expect((await doc.inspect()).state).toBe('free');
      });
  });
}
