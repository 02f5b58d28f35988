/** Failures between detaching a lease and adopting it. */
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually, type RedisProcess, startProxy, startServer } from '../../../../testkit/src/index.ts';
import { ConnectionError, Holdfast, NotAdoptedError } from '../../../src/index.ts';
import { ioredis } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName } from '../support/server.ts';

describe('on a server', () => {
  let server: RedisProcess;
  beforeAll(async () => {
    server = await startServer();
  });
  afterAll(async () => {
    await server.shutdown();
  });

  it('an adoption without a reply is undone, so it can be retried', async () => {
    paceClock(server);
    await using proxy = await startProxy(server);
    await using api = ioredis(server.port);
    await using deaf = ioredis(proxy.port, { commandTimeoutMs: 1_000 });
    await using worker = ioredis(server.port);
    for (const acquire of [
      (name: string) => api.holdfast.lock(name, { cooldownMs: 5_000 }).acquire(),
      (name: string) => api.holdfast.semaphore(name, { limit: 3, slots: true }).acquire(2),
      (name: string) => api.holdfast.readWrite(name).write.acquire(),
    ]) {
      const text = (await acquire(freshName())).detach();
      proxy.silence('down');
      await expect(deaf.holdfast.adopt(text)).rejects.toBeInstanceOf(ConnectionError);
      const adopted = await eventually(() => worker.holdfast.adopt(text).catch(() => undefined));
      expect(await adopted?.release()).toBe('released');
      proxy.heal();
    }
  });

  it('a lock can have a ttl of years, even after a wait, and reports waitedMs', async () => {
    await using one = ioredis(server.port);
    await using other = ioredis(server.port);
    const [name, ttlMs] = [freshName(), 900_719_925_474_099];
    const first = await one.holdfast.lock(name, { ttlMs }).acquire();
    const waiting = other.holdfast.lock(name).acquire({ ttlMs, renew: false });
    await eventually(async () => (await one.holdfast.inspect(name)).queueLength === 1);
    const heldUntil = performance.now() + 50;
    await eventually(() => performance.now() > heldUntil);
    await first.release();
    const lease = await waiting;
    expect(lease.waitedMs).toBeGreaterThan(50);
    expect(lease.remainingMs()).toBeGreaterThan(ttlMs * 0.99);
    expect(Number(await server.command('PTTL', name))).toBeGreaterThan(ttlMs * 0.99);
    expect(await lease.renew(ttlMs - 1)).toBe('renewed');
    expect(await lease.release()).toBe('released');
    const permits = one.holdfast.semaphore(freshName(), { limit: 1 });
    await expect(permits.acquire({ ttlMs })).rejects.toThrow('from 1 to 86400000');
  });

  it('an expired lease cannot be adopted', async () => {
    await using api = ioredis(server.port);
    const lease = await api.holdfast.lock(freshName()).acquire();
    const text = lease.detach({ ttlMs: 50 });
    await eventually(async () => (await api.holdfast.inspect(lease.name)).state === 'free');
    await expect(api.holdfast.adopt(text)).rejects.toBeInstanceOf(NotAdoptedError);
  });
});

describe('in memory', () => {
  it('within use() a detached lease is neither released nor an error', async () => {
    await using holdfast = Holdfast.inMemory();
    const text = await holdfast.lock('a').use((lease) => lease.detach());
    const events: string[] = [];
    for (const name of ['acquired', 'released', 'lost'] as const) holdfast.on(name, () => events.push(name));
    await (await holdfast.adopt(text)).release();
    expect(events).toEqual(['acquired', 'released']);
  });

  it('a lease is renewed every renewEveryMs, until stopRenewing()', async () => {
    paceClock();
    await using holdfast = Holdfast.inMemory();
    let renewals = 0;
    holdfast.on('renewed', () => renewals++);
    const lease = await holdfast.lock('often').acquire({ ttlMs: 60_000, renewEveryMs: 5 });
    await eventually(() => renewals > 2);
    lease.stopRenewing();
    expect(await lease.renew(50)).toBe('renewed');
    const last = renewals;
    await eventually(() => lease.signal.aborted);
    expect([renewals, lease.lost?.reason]).toEqual([last, 'expired']);
  });

  it('says what cannot be detached or adopted', async () => {
    await using holdfast = Holdfast.inMemory();
    const lock = holdfast.lock('a', { reentrant: true });
    const lease = await lock.acquire();
    const again = await lock.acquire({ within: lease });
    expect(() => lease.detach()).toThrow('2 leases of a reentrant lock');
    await again.release();
    expect(() => lease.detach({ ttl: 5 } as object)).toThrow('"ttl" is not an option');
    const text = lease.detach();
    expect(() => lease.detach()).toThrow('handed over');
    await using other = Holdfast.inMemory({ prefix: 'other' });
    await expect(other.adopt(text)).rejects.toThrow('give both processes the same prefix');
    await expect(holdfast.adopt(text.replace('"holdfast":1', '"holdfast":2'))).rejects.toThrow(
      'newer version',
    );
    await expect(holdfast.adopt(lease.holderId)).rejects.toThrow(
      'expected the string returned by lease.detach()',
    );
  });

  it('any other string is rejected with a TypeError or RangeError', async () => {
    await using holdfast = Holdfast.inMemory();
    const text = (await holdfast.semaphore('s', { limit: 2, slots: true }).acquire()).detach();
    const fields = Object.keys(JSON.parse(text));
    const changed = fc
      .tuple(fc.constantFrom(...fields), fc.jsonValue())
      .map(([field, value]) => JSON.stringify({ ...JSON.parse(text), [field]: value }));
    await fc.assert(
      fc.asyncProperty(fc.oneof(changed, fc.json(), fc.string()), async (other) => {
        const error: unknown = await holdfast.adopt(other).then(
          () => 'adopted',
          (reason: unknown) => reason,
        );
        const fine = [TypeError, RangeError, NotAdoptedError].some((kind) => error instanceof kind);
        expect(fine || JSON.parse(other).lease === JSON.parse(text).lease, `${other}: ${error}`).toBe(true);
      }),
      { seed: 27, numRuns: 300 },
    );
  });
});
