/** Only its owner can end a lease: a late release, a repeated one, and an acquire that was sent twice. */
import { describe, expect, test } from 'vitest';
import { eventually, startProxy } from '../../../../testkit/src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { abortedAt } from '../support/events.ts';
import { ioredis } from '../support/instance.ts';
import { freshName, holderOf, isFree, isHeldBy } from '../support/server.ts';
import { describeUnconnected } from '../support/tiers.ts';

const server = sharedServer();

describe('a release that comes too late', () => {
  test("leaves the next holder's lock alone, and says so each time", async () => {
    await using late = ioredis(server.port);
    await using next = ioredis(server.port);
    const name = freshName();
    const expired = await late.holdfast.lock(name, { ttlMs: 100, renew: false }).acquire();
    await using lease = await next.holdfast.lock(name).acquire();
    expect(await Promise.all([expired.release(), expired.release()])).toEqual(['lost', 'lost']);
    expect(await expired.release()).toBe('lost');
    expect(await expired.renew()).toBe('lost');
    expect(await isHeldBy(server, lease)).toBe(true);
    expect(await lease.renew()).toBe('renewed');
  });

  test('says that the lease has expired when nobody took it, each time', async () => {
    await using late = ioredis(server.port);
    const name = freshName();
    const expired = await late.holdfast.lock(name, { ttlMs: 100, renew: false }).acquire();
    await abortedAt(expired.signal);
    await eventually(() => isFree(server, name));
    expect(await expired.release()).toBe('expired');
    expect(await expired.release()).toBe('expired');
  });

  test('reports a stolen lease as lost, and leaves the new holder alone', async () => {
    await using robbed = ioredis(server.port);
    const name = freshName();
    const lease = await robbed.holdfast.lock(name).acquire();
    await server.command('SET', name, 'a thief');
    expect(await lease.release()).toBe('lost');
    expect(lease.lost).toMatchObject({ name: 'LeaseLostError', reason: 'lost' });
    expect(await holderOf(server, name)).toBe('a thief');
  });

  test('does not end the next lease of the same lock object', async () => {
    await using instance = ioredis(server.port);
    const lock = instance.holdfast.lock(freshName(), { ttlMs: 100, renew: false });
    const first = await lock.acquire();
    await using second = await lock.acquire({ ttlMs: 600_000 });
    expect(await first.release()).toBe('lost');
    expect(await isHeldBy(server, second)).toBe(true);
  });
});

test.each(['worker-12', 'worker-1:2'])(
  "forceRelease() of another library's lock that changed hands from worker-1 to %s leaves the new owner alone",
  async (next) => {
    await using operator = ioredis(server.port);
    const name = freshName();
    await server.command('SET', name, 'worker-1', 'PX', 60_000);
    const call = operator.client.call.bind(operator.client) as (...args: string[]) => Promise<unknown>;
    // It reads the holder, and then releases that value.
    operator.client.call = (async (...args: string[]) => {
      const reply = await call(...args);
      if (String(reply) === 'worker-1') await server.command('SET', name, next, 'PX', 60_000);
      return reply;
    }) as never;
    expect(await operator.holdfast.lock(name).forceRelease()).toBe('lost');
    expect(await holderOf(server, name)).toBe(next);
  },
);

describeUnconnected(({ open }) => {
  test('an acquire that is resent after a lost reply recognises itself', async () => {
    await using proxy = await startProxy(server);
    await using instance = await open(proxy.port);
    const lock = instance.holdfast.lock(freshName());
    // Once on a new connection and once on a used one: they take different paths.
    for (const call of ['tryAcquire', 'acquire'] as const) {
      await lock.tryAcquire().then((lease) => lease?.release());
      proxy.silence('down');
      const acquiring = lock[call]();
      await eventually(() => holderOf(server, lock.name), { everyMs: 2 });
      proxy.cut();
      proxy.heal();
      await using lease = await acquiring;
      expect(lease?.remainingMs()).toBeGreaterThan(0);
      expect(lease && (await isHeldBy(server, lease))).toBe(true);
      expect(await lease?.renew()).toBe('renewed');
    }
  });

  test('a release that is resent after a lost reply says that it released', async () => {
    await using proxy = await startProxy(server);
    await using instance = await open(proxy.port);
    const lease = await instance.holdfast.lock(freshName()).acquire();
    proxy.silence('down');
    const releasing = lease.release();
    await eventually(() => isFree(server, lease.name), { everyMs: 2 });
    proxy.cut();
    proxy.heal();
    expect(await releasing).toBe('released');
    expect(lease.signal.aborted).toBe(false);
  });

  test('a resent release does not end the lease of the next holder', async () => {
    await using proxy = await startProxy(server);
    await using instance = await open(proxy.port);
    await using other = ioredis(server.port);
    const lease = await instance.holdfast.lock(freshName()).acquire();
    proxy.silence('down');
    const releasing = lease.release();
    await using next = await other.holdfast.lock(lease.name).acquire();
    proxy.cut();
    proxy.heal();
    expect(await releasing).toBe('released');
    expect(await isHeldBy(server, next)).toBe(true);
  });
});
