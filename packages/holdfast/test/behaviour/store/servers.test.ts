/** A server that forgets its scripts, has a key of another type, or is read-only. */
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { closedPort, startReplica } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { scripts } from '../../../src/lua/generated-all.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { nextEvent } from '../support/events.ts';
import { ioredis } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName, isFree, isHeldBy, queued } from '../support/server.ts';
import { describeUnconnected } from '../support/tiers.ts';
import { pass, settled } from '../support/time.ts';

const server = sharedServer();

describeUnconnected(({ open }) => {
  test('survives a script cache flush at any moment', async () => {
    await using instance = await open(server.port);
    await using other = ioredis(server.port);
    const lock = instance.holdfast.lock(freshName());
    const flushed = async <T>(work: () => Promise<T>): Promise<T> => {
      await server.command('SCRIPT', 'FLUSH');
      return work();
    };
    for (let i = 0; i < 3; i++) {
      const lease = await flushed(() => lock.acquire());
      expect(await flushed(() => lease.renew())).toBe('renewed');
      expect(await flushed(() => lock.tryAcquire())).toBeUndefined();
      const waiting = flushed(() => other.holdfast.lock(lock.name).acquire());
      await queued(server, lock.name, 1);
      expect(await flushed(() => lease.release())).toBe('released');
      const next = await waiting;
      expect(await flushed(() => instance.holdfast.inspect(lock.name))).toMatchObject({ state: 'held' });
      expect(await flushed(() => next.release())).toBe('released');
    }
    await server.command('SCRIPT', 'FLUSH');
    const names = Array.from({ length: 60 }, freshName);
    const leases = await Promise.all(names.map((name) => instance.holdfast.lock(name).acquire()));
    await server.command('SCRIPT', 'FLUSH');
    expect(await Promise.all(leases.map((lease) => lease.release()))).toEqual(names.map(() => 'released'));
    expect(await Promise.all(names.map((name) => isFree(server, name)))).not.toContain(false);
  });

  test('a key of another type is a WrongTypeError at once, not busy', async () => {
    paceClock(server);
    await using instance = await open(server.port);
    const name = freshName();
    await server.command('RPUSH', name, 'x');
    const lock = instance.holdfast.lock(name, { waitMs: 10_000 });
    const wrongType = { name: 'WrongTypeError', code: 'HOLDFAST_WRONG_TYPE', lockName: name };
    for (const call of [
      () => lock.acquire(),
      () => lock.tryAcquire(),
      () => lock.use(() => expect.unreachable()),
      () => instance.holdfast.inspect(name),
    ]) {
      // Once it has read the server's clock, the instance takes another path.
      await instance.holdfast.lock(freshName()).tryAcquire();
      const { ms, result } = await settled<unknown>(call);
      expect(result).toMatchObject({ status: 'rejected', reason: wrongType });
      expect(ms).toBeLessThan(2_000);
    }
    expect(await server.command('LRANGE', name, 0, -1)).toEqual(['x']);
  });

  test('a key that becomes another type ends a wait, and a release, with a WrongTypeError', async () => {
    paceClock(server);
    await using instance = await open(server.port);
    const name = freshName();
    const lock = instance.holdfast.lock(name, { renew: false });
    const lease = await lock.acquire();
    const waiting = settled(() => lock.acquire());
    await queued(server, name, 1);
    await server.pipeline([
      ['DEL', name],
      ['RPUSH', name, 'x'],
    ]);
    await expect(lease.release()).rejects.toMatchObject({ name: 'WrongTypeError', lockName: name });
    expect((await waiting).result).toMatchObject({ reason: { name: 'WrongTypeError', lockName: name } });
    expect(await server.command('LRANGE', name, 0, -1)).toEqual(['x']);
  });

  test('an acquire retries on a read-only server until waitMs, then fails with a typed error', async () => {
    paceClock(server);
    await using instance = await open(server.port);
    const lock = instance.holdfast.lock(freshName());
    await lock.tryAcquire().then((lease) => lease?.release());
    try {
      await server.command('REPLICAOF', '127.0.0.1', await closedPort());
      const { ms, result } = await settled(() => lock.acquire({ waitMs: 300 }));
      const refused = { name: 'ServerRefusedError', reply: 'READONLY', lockName: lock.name };
      expect(result).toMatchObject({ status: 'rejected', reason: refused });
      expect(ms).toBeGreaterThan(195);
      expect(ms).toBeLessThan(650);
      const acquiring = lock.acquire();
      await pass(100);
      await server.command('REPLICAOF', 'NO', 'ONE');
      await using lease = await acquiring;
      expect(await isHeldBy(server, lease)).toBe(true);
    } finally {
      await server.command('REPLICAOF', 'NO', 'ONE');
    }
  });

  test('a lease survives a server that is temporarily read-only', { tags: ['extended'] }, async () => {
    await using instance = await open(server.port);
    await using lease = await instance.holdfast
      .lock(freshName(), { ttlMs: 60_000, renewEveryMs: 300 })
      .acquire();
    try {
      await server.command('REPLICAOF', '127.0.0.1', await closedPort());
      await nextEvent(instance.holdfast, 'renewalUnknown');
    } finally {
      await server.command('REPLICAOF', 'NO', 'ONE');
    }
    await nextEvent(instance.holdfast, 'renewed');
    expect(lease.signal.aborted).toBe(false);
    expect(await isHeldBy(server, lease)).toBe(true);
  });
});

test('a server that became a replica: the error names the option that makes the client reconnect', async () => {
  const replica = await startReplica(server);
  paceClock(replica);
  const client = new Redis({ port: replica.port, host: '127.0.0.1' });
  try {
    await using holdfast = new Holdfast(client, { prefix: false, commandTimeoutMs: 200 });
    await expect(holdfast.lock(freshName()).tryAcquire()).rejects.toMatchObject({
      reply: 'READONLY',
      message: expect.stringContaining('reconnectOnError'),
    });
  } finally {
    client.disconnect();
    await replica.shutdown();
  }
});

test('no script uses an option of PEXPIRE, which some compatible servers do not know', () => {
  for (const { body } of Object.values(scripts)) expect(body).not.toMatch(/'pexpire'[^\n]*'(gt|lt|nx|xx)'/);
});
