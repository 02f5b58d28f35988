/** A holder learns in time that its lease is gone. */
import { describe, expect, test } from 'vitest';
import { eventually, startProxy } from '../../../../testkit/src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { abortedAt, recorded } from '../support/events.ts';
import { ioredis } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName, holderOf, isFree, isHeldBy, queued } from '../support/server.ts';
import { describeUnconnected } from '../support/tiers.ts';
import { pass } from '../support/time.ts';

const server = sharedServer();

/**
 * After a pause, this process may read the next holder's grant before it runs the timers that were already
 * due. This lets those run.
 */
async function overdueTimers(): Promise<'too late'> {
  await pass(0);
  await new Promise(setImmediate);
  return 'too late';
}

describeUnconnected(({ open }) => {
  test.each([true, false])(
    'a holder whose server falls silent knows before anybody else gets the lock (renew: %s)',
    async (renew) => {
      await using proxy = await startProxy(server);
      await using holder = await open(proxy.port, { commandTimeoutMs: 300 });
      await using other = ioredis(server.port);
      const name = freshName();
      const lease = await holder.holdfast.lock(name, { ttlMs: 400, renew }).acquire();
      const aborted = abortedAt(lease.signal);
      proxy.silence('both');
      await using next = await other.holdfast.lock(name).acquire();
      expect(lease.remainingMs()).toBe(0);
      expect(await Promise.race([aborted, overdueTimers()])).not.toBe('too late');
      expect(lease.signal.reason).toMatchObject({
        name: 'LeaseLostError',
        reason: 'expired',
        lockName: name,
      });
      expect(next.fencingToken).toBeGreaterThan(lease.fencingToken);
    },
  );

  test('a holder whose renewal to a shorter ttl got no reply knows before anybody else gets the lock', {
    meta: { warnings: ['HOLDFAST_DEAD_CONNECTION'] },
  }, async () => {
    await using proxy = await startProxy(server);
    await using holder = await open(proxy.port, { commandTimeoutMs: 200 });
    await using other = ioredis(server.port);
    const lease = await holder.holdfast.lock(freshName(), { ttlMs: 20_000 }).acquire();
    await lease.renew();
    const aborted = abortedAt(lease.signal);
    proxy.silence('down');
    void lease.renew(500);
    await using next = await other.holdfast.lock(lease.name).acquire();
    expect(lease.remainingMs()).toBe(0);
    expect(await Promise.race([aborted, overdueTimers()])).not.toBe('too late');
    expect(next.fencingToken).toBeGreaterThan(lease.fencingToken);
  });

  test('a grant whose reply arrives after its expiry is discarded', {
    meta: { warnings: ['HOLDFAST_TTL_TOO_SHORT'] },
  }, async () => {
    await using proxy = await startProxy(server);
    await using late = await open(proxy.port);
    const lock = late.holdfast.lock(freshName(), { ttlMs: 100 });
    await lock.tryAcquire().then((lease) => lease?.release());
    proxy.delay({ downMs: 300 });
    await expect(lock.tryAcquire()).rejects.toThrow('expired during the round trip');
    await expect(lock.acquire({ waitMs: 900 })).rejects.toThrow(
      /expired during the round trip of \d+ ms; raise ttlMs/,
    );
    proxy.delay({});
    proxy.silence('down');
    const acquiring = late.holdfast.lock(freshName(), { ttlMs: 1_200 }).acquire();
    await pass(1_250);
    proxy.heal();
    await using lease = await acquiring;
    expect(lease.remainingMs()).toBeGreaterThan(0);
    expect(await isHeldBy(server, lease)).toBe(true);
  });

  test('a hand-off whose message arrives after its expiry is released and requested again', {
    meta: { warnings: ['HOLDFAST_TTL_TOO_SHORT'] },
  }, async () => {
    await using proxy = await startProxy(server);
    await using late = await open(proxy.port);
    await using holder = ioredis(server.port);
    const name = freshName();
    const held = await holder.holdfast.lock(name).acquire();
    const waiting = late.holdfast.lock(name, { ttlMs: 1_200, renew: false }).acquire();
    await queued(server, name, 1);
    proxy.silence('down');
    await held.release();
    const granted = await holderOf(server, name);
    await eventually(async () => (await holderOf(server, name)) !== granted);
    proxy.heal();
    await using lease = await waiting;
    const onServerMs = Number(await server.command('PTTL', name));
    const remainingMs = lease.remainingMs();
    expect(granted?.split(':')[0]).toBe(lease.holderId.split(':')[0]);
    expect(granted).not.toBe(lease.holderId);
    expect(remainingMs).toBeGreaterThan(0);
    expect(remainingMs).toBeLessThanOrEqual(onServerMs + 1);
    expect(await isHeldBy(server, lease)).toBe(true);
  });

  test('a late reply to the first attempt does not undo the grant of the second', async () => {
    paceClock(server);
    await using proxy = await startProxy(server);
    await using late = await open(proxy.port, { commandTimeoutMs: 500 });
    const lock = late.holdfast.lock(freshName(), { ttlMs: 60_000 });
    await lock.tryAcquire().then((lease) => lease?.release());
    proxy.silence('down');
    const acquiring = lock.acquire({ waitMs: 10_000 });
    await pass(1_200);
    proxy.heal();
    await using lease = await acquiring;
    expect(await lease.renew()).toBe('renewed');
    expect(await isHeldBy(server, lease)).toBe(true);
  });
});

describe('a key that is no longer ours', () => {
  test.each([
    { what: 'deleted', command: (name: string) => ['DEL', name] },
    { what: 'taken by force', command: (name: string) => ['SET', name, 'somebody else'] },
    { what: 'overwritten by another type', command: (name: string) => ['EVAL', REPLACE, 1, name] },
  ])('a holder whose key was $what is notified at the next renewal', async ({ command }) => {
    paceClock(server);
    await using holder = ioredis(server.port);
    const name = freshName();
    const lease = await holder.holdfast.lock(name, { ttlMs: 60_000, renewEveryMs: 300 }).acquire();
    const aborted = abortedAt(lease.signal);
    await server.command(...command(name));
    const goneAt = performance.now();
    expect((await aborted) - goneAt).toBeLessThan(300 + 150);
    expect(lease.signal.reason).toMatchObject({ name: 'LeaseLostError', reason: 'lost' });
    expect(lease.remainingMs()).toBe(0);
    await server.command('DEL', name);
  });

  test('a manual renewal reports the loss immediately, and creates no key', async () => {
    await using holder = ioredis(server.port);
    const name = freshName();
    const lease = await holder.holdfast.lock(name).acquire();
    await server.command('DEL', name);
    expect(await lease.renew()).toBe('lost');
    expect(lease.signal.aborted).toBe(true);
    expect(await isFree(server, name)).toBe(true);
    expect(await lease.release()).toBe('lost');
    expect(await isFree(server, name)).toBe(true);
  });

  test('a lock that was lost and acquired again is renewed again', async () => {
    await using holder = ioredis(server.port);
    const lock = holder.holdfast.lock(freshName(), { ttlMs: 60_000, renewEveryMs: 100 });
    const first = await lock.acquire();
    await server.command('DEL', first.name);
    await abortedAt(first.signal);
    await using second = await lock.acquire();
    const renewed = recorded(holder.holdfast, 'renewed');
    await eventually(() => renewed.length >= 4);
    expect(renewed.every(({ fencingToken }) => fencingToken === second.fencingToken)).toBe(true);
    expect(second.signal.aborted).toBe(false);
    expect(await isHeldBy(server, second)).toBe(true);
  });
});

const REPLACE = "redis.call('del', KEYS[1]) return redis.call('rpush', KEYS[1], 'x')";
