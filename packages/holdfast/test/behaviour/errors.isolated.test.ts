/** Errors name the lock and the remedy. Contention is not an error. */
import { inspect } from 'node:util';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { sharedServer } from '../suites/shared-server.ts';
import { recorded } from './support/events.ts';
import { ioredis } from './support/instance.ts';
import { paceClock } from './support/paced-clock.ts';
import { freshName } from './support/server.ts';
import { errorOf } from './support/time.ts';

const server = sharedServer();
beforeEach(() => paceClock(server));

describe('errors', () => {
  test('name the lock and the remedy, and leak no secrets', async () => {
    await using instance = ioredis(server.port);
    const name = `order ${'"42"'} ${freshName()}`;
    const lock = instance.holdfast.lock(name);
    const lease = await lock.acquire();
    const timeout = await errorOf(() => lock.acquire({ waitMs: 20 }));
    expect(timeout).toMatchObject({
      name: 'AcquireTimeoutError',
      code: 'HOLDFAST_ACQUIRE_TIMEOUT',
      lockName: name,
    });
    expect(timeout.message).toMatch(
      /^lock "order \\"42\\" .*": not acquired within \d+ ms, others hold it; retry later; for slow work or a batch, raise waitMs; under overload, shorten the hold, split the lock or set maxWaiters$/,
    );
    await server.command('DEL', name);
    expect(await lease.renew()).toBe('lost');
    expect(lease.lost).toMatchObject({ name: 'LeaseLostError', code: 'HOLDFAST_LEASE_LOST', lockName: name });
    expect(lease.lost?.message).toContain(JSON.stringify(name));
    const held = await lock.acquire();
    const secrets = [held, lease].map(({ holderId }) => holderId.slice(4, 20));
    const shown = [timeout, lease.lost, lease, held, lock, instance.holdfast, JSON.stringify([held, lock])];
    for (const secret of secrets)
      expect(shown.map((one) => inspect(one, { depth: 10, showHidden: true })).join()).not.toContain(secret);
    await held.release();
    await server.command('FLUSHALL');
  });

  test('use rethrows errors unchanged, and reports a lost lease as LeaseLostError', async () => {
    await using instance = ioredis(server.port);
    const lock = instance.holdfast.lock(freshName());
    const own = new Error('my own');
    await expect(lock.use(() => Promise.reject(own))).rejects.toBe(own);
    const lose = async () => void (await server.command('DEL', lock.name));
    await expect(lock.use(lose)).rejects.toMatchObject({ name: 'LeaseLostError', lockName: lock.name });
    await expect(lock.use(() => lose().then(() => Promise.reject(own)))).rejects.toBe(own);
    await server.command('FLUSHALL');
  });

  test('contention neither throws nor logs', async () => {
    await using instance = ioredis(server.port);
    const spies = (['log', 'info', 'warn', 'error', 'debug'] as const).map((name) => vi.spyOn(console, name));
    const emitted = vi.spyOn(process, 'emitWarning');
    const warnings = recorded(instance.holdfast, 'warning');
    const lock = instance.holdfast.lock(freshName());
    await using lease = await lock.acquire();
    for (let i = 0; i < 20; i++) expect(await lock.tryAcquire()).toBeUndefined();
    await expect(lock.acquire({ waitMs: 50 })).rejects.toThrow(lease.name);
    expect(warnings).toEqual([]);
    for (const spy of [...spies, emitted]) {
      expect(spy).not.toHaveBeenCalled();
      spy.mockRestore();
    }
    await lease.release();
    await server.command('FLUSHALL');
  });
});
