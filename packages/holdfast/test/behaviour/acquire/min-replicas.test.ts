/** `minReplicas`: a lease is granted only after enough replicas have confirmed it. */
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { eventually, type RedisProcess, startReplica, startServer } from '../../../../testkit/src/index.ts';
import { ConnectionError, Holdfast, type HoldfastOptions, ServerRefusedError } from '../../../src/index.ts';
import { fresh } from '../../suites/backend.ts';
import { paceClock } from '../support/paced-clock.ts';
import { isFree } from '../support/server.ts';

describe('minReplicas', () => {
  let master: RedisProcess;
  let replica: RedisProcess;
  const clients: Redis[] = [];
  const instances: Holdfast[] = [];

  function open(minReplicas: number, options: Partial<HoldfastOptions> = {}): Holdfast {
    const client = new Redis({ port: master.port, host: '127.0.0.1' });
    const holdfast = new Holdfast(client, { prefix: false, minReplicas, ...options });
    clients.push(client);
    instances.push(holdfast);
    return holdfast;
  }

  const isBlocked = async () => /^blocked_clients:1/m.test(String(await master.command('INFO', 'clients')));

  // A failure must not leave a server stopped for the next test.
  afterEach(() => {
    for (const server of [master, replica]) server.cont();
  });
  beforeAll(async () => {
    master = await startServer();
    replica = await startReplica(master);
    // A new replica gets writes only after its first acknowledgement, which it sends once a second.
    await master.command('SET', 'replicated', 1);
    await eventually(() => replica.command('EXISTS', 'replicated'));
  }, 60_000);
  afterAll(async () => {
    await Promise.all(instances.map((one) => one.close()));
    for (const client of clients) client.disconnect();
    await replica?.shutdown();
    await master?.shutdown();
  });

  it('a confirmed lease exists on the replica, whether acquired directly or handed off', async () => {
    const name = fresh('confirmed');
    const lease = await open(1).lock(name).acquire();
    const waiting = open(1).lock(name).acquire();
    await eventually(async () => (await instances[0]?.inspect(name))?.queueLength === 1);
    expect(await replica.command('GET', name)).toBe(lease.holderId);
    await lease.release();
    const next = await waiting;
    expect(await replica.command('GET', name)).toBe(next.holderId);
    expect(await next.release()).toBe('released');
    expect((await open(1).semaphore(fresh('seats'), { limit: 2 }).tryAcquire())?.permits).toBe(1);
  });

  it('if too few replicas confirm, the acquire rejects and frees the lock', async () => {
    paceClock(master);
    const name = fresh('two');
    const error = await open(2)
      .lock(name, { ttlMs: 60_000 })
      .acquire()
      .catch((e: unknown) => e);
    expect(error).toBeInstanceOf(ServerRefusedError);
    expect(error).toMatchObject({ reply: 'NOREPLICAS', lockName: name });
    expect(String(error)).toMatch(/1 of 2 replicas confirmed/);
    await eventually(() => isFree(master, name));
    const plain = await open(0).lock(name).tryAcquire();
    expect(await plain?.release()).toBe('released');
    const short = fresh('short');
    await expect(open(2).lock(short, { ttlMs: 300 }).tryAcquire()).rejects.toMatchObject({
      reply: 'NOREPLICAS',
    });
    // With the defaults too: WAIT ends before the deadline of the command.
    await expect(open(2).lock(name).acquire()).rejects.toMatchObject({ reply: 'NOREPLICAS' });
  });

  it('an abort during WAIT ends the acquire, and nothing is held', async () => {
    const name = fresh('aborted');
    const abort = new AbortController();
    const holdfast = open(1, { ttlMs: 600_000, commandTimeoutMs: 600_000 });
    await (await holdfast.lock(name).acquire()).release();
    replica.stop();
    const asked = holdfast.lock(name).acquire({ signal: abort.signal });
    asked.catch(() => {});
    await eventually(async () => (await master.command('EXISTS', name)) === 1);
    abort.abort();
    // WAIT itself would go on for minutes.
    await expect(asked).rejects.toBe(abort.signal.reason);
    replica.cont();
    await eventually(async () => (await master.command('EXISTS', name)) === 0);
  });

  it('a server that stalls during WAIT costs two thirds of the ttl, not the command timeout', async () => {
    paceClock();
    const name = fresh('silent');
    const lock = open(1, { commandTimeoutMs: 600_000 }).lock(name, { ttlMs: 3_000 });
    await (await lock.acquire()).release();
    replica.stop();
    const asked = lock.acquire();
    asked.catch(() => {});
    // The key exists before the reply to the acquire has left the server, so wait for the WAIT.
    await eventually(isBlocked);
    master.stop();
    const stoppedAt = performance.now();
    await expect(asked).rejects.toThrow(ConnectionError);
    expect(performance.now() - stoppedAt).toBeLessThan(2_500);
    master.cont();
    replica.cont();
    await eventually(async () => (await master.command('EXISTS', name)) === 0);
  });

  it('if the server stalls, calls wait for the WAIT in flight and then share one more', {
    meta: { warnings: ['HOLDFAST_DEAD_CONNECTION'] },
  }, async () => {
    paceClock();
    const holdfast = open(1, { ttlMs: 3_000, commandTimeoutMs: 600_000 });
    await (await holdfast.lock(fresh('warm-up')).acquire()).release();
    replica.stop();
    // The grants arrive together. The first one starts a WAIT, and the others find it in flight.
    const calls = Promise.allSettled(
      Array.from({ length: 10 }, () => holdfast.lock(fresh('stalled')).acquire()),
    );
    await eventually(isBlocked);
    master.stop();
    const stoppedAt = performance.now();
    for (const call of await calls) expect(call).toMatchObject({ reason: expect.any(ConnectionError) });
    // Each WAIT takes two thirds of the ttl, so a third one would end after 6 s.
    expect(performance.now() - stoppedAt).toBeLessThan(5_000);
  });

  it('a lease that is confirmed too late is rejected', async () => {
    const name = fresh('late');
    const lock = open(1, { commandTimeoutMs: 600_000 }).lock(name, { ttlMs: 60_000 });
    await (await lock.acquire()).release();
    replica.stop();
    const asked = lock.acquire();
    asked.catch(() => {});
    // It has its grant, and the server has not answered its WAIT.
    await eventually(isBlocked);
    const now = performance.now.bind(performance);
    using _later = vi.spyOn(performance, 'now').mockImplementation(() => now() + 60_000);
    replica.cont();
    await expect(asked).rejects.toThrow("the lease expired before the replicas' confirmation arrived");
  });

  it('a hand-off that is not confirmed goes on to the next waiter', async () => {
    paceClock(master);
    const name = fresh('hand-off');
    const held = await open(0).lock(name).acquire();
    const strict = open(2).lock(name, { ttlMs: 600 }).acquire();
    strict.catch(() => {});
    await eventually(async () => (await instances[0]?.inspect(name))?.queueLength === 1);
    const plain = open(0).lock(name).acquire();
    await eventually(async () => (await instances[0]?.inspect(name))?.queueLength === 2);
    await held.release();
    await expect(strict).rejects.toMatchObject({ reply: 'NOREPLICAS' });
    expect(await (await plain).release()).toBe('released');
  });

  it('waits for a server that requires more replicas', async () => {
    paceClock(master);
    const lock = open(0).lock(fresh('refused'));
    await master.command('CONFIG', 'SET', 'min-replicas-to-write', '2');
    // On a busy machine the last try may get no answer.
    await expect(lock.acquire({ waitMs: 100 })).rejects.toThrow(/min-replicas-to-write|no reply/);
    const refusals = async () =>
      /errorstat_NOREPLICAS:count=(\d+)/.exec(String(await master.command('INFO', 'errorstats')))?.[1];
    const before = Number(await refusals());
    const waiting = lock.acquire({ waitMs: 20_000 });
    await eventually(async () => Number(await refusals()) > before + 2);
    await master.command('CONFIG', 'SET', 'min-replicas-to-write', '0');
    expect(await (await waiting).release()).toBe('released');
  });

  it('rejects unsupported setups immediately', () => {
    const two = [new Redis({ lazyConnect: true }), new Redis({ lazyConnect: true })];
    expect(() => new Holdfast(two, { prefix: false, minReplicas: 1 })).toThrow(
      /minReplicas: expected a client with one connection/,
    );
    expect(() => Holdfast.inMemory({ minReplicas: 1 })).toThrow(/minReplicas/);
    expect(() => new Holdfast(two.slice(0, 1), { prefix: false, minReplicas: 101 })).toThrow(RangeError);
    expect(() => new Holdfast(two.slice(0, 1), { prefix: false, minReplicas: 1.5 })).toThrow(RangeError);
  });
});
