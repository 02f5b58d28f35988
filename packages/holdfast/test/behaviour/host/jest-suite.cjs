/** A user's tests, which jest.extended.test.ts runs in Jest with several configurations of fake timers. */
const { afterEach, beforeEach, describe, expect, jest: timers, test } = require('@jest/globals');
const { Holdfast } = require('../../../bundle/index.cjs');
const Redis = require('ioredis');
const { createClient } = require('redis');

const { port, legacy } = globalThis.settings;
const stores = {
  memory: async () => ({ holdfast: Holdfast.inMemory(), end: () => {} }),
  ioredis: async () => {
    const client = new Redis(port, '127.0.0.1');
    await client.ping();
    return { holdfast: new Holdfast(client, { prefix: false }), end: () => client.disconnect() };
  },
  'node-redis': async () => {
    const client = await createClient({ socket: { host: '127.0.0.1', port } }).connect();
    // node-redis writes every command in a setImmediate callback.
    return {
      holdfast: new Holdfast(client, { prefix: false }),
      end: () => client.destroy(),
      doNotFake: ['setImmediate'],
    };
  },
};

(legacy ? test.skip : test).each([false, true])(
  'an in-memory hand-off takes no time (localTurns: %s)',
  async (localTurns) => {
    timers.useFakeTimers();
    const [holdfast, startedAt, starts] = [Holdfast.inMemory(), Date.now(), []];
    const work = () => {
      starts.push(Date.now() - startedAt);
      return new Promise((resolve) => setTimeout(resolve, 10));
    };
    const calls = [1, 2, 3, 4].map(() => holdfast.lock('a', { localTurns }).use(work));
    await timers.advanceTimersByTimeAsync(5_000);
    await Promise.all([...calls, holdfast.close()]);
    expect(starts).toEqual([0, 10, 20, 30]);
  },
);

describe.each(Object.keys(stores))('%s', (store) => {
  let holdfast;
  let end;
  beforeEach(async () => {
    timers.useRealTimers();
    const opened = await stores[store]();
    ({ holdfast, end } = opened);
    timers.useFakeTimers(legacy ? { legacyFakeTimers: true } : { doNotFake: opened.doNotFake });
  });
  afterEach(async () => {
    await holdfast.close({ drainMs: 1_000 });
    end();
  });

  test.each([false, true])(
    'callers run one by one while the clock stands still (localTurns: %s)',
    async (localTurns) => {
      for (const target of [
        holdfast.lock('a', { localTurns }),
        holdfast.semaphore('b', { limit: 1, localTurns }),
      ]) {
        const tokens = [];
        await Promise.all([1, 2, 3].map(() => target.use((lease) => tokens.push(lease.fencingToken))));
        expect(tokens[1]).toBeGreaterThan(tokens[0]);
        expect(tokens[2]).toBeGreaterThan(tokens[1]);
      }
    },
  );

  test('so do the first waiters of an instance that has been used', async () => {
    const lock = holdfast.lock('e');
    await lock.use(() => {});
    expect(await Promise.all([1, 2, 3].map((n) => lock.use(() => n)))).toEqual([1, 2, 3]);
  });

  test('a deadlock is detected', async () => {
    const lock = holdfast.lock('c');
    await expect(lock.use(() => lock.acquire())).rejects.toMatchObject({ name: 'DeadlockError' });
  });

  // Legacy timers do not control the clock.
  (legacy ? test.skip : test)('a lease expires by the fake clock, also after clearAllTimers()', async () => {
    await holdfast.lock('d').use(() => {});
    timers.clearAllTimers();
    const lease = await holdfast.lock('d', { ttlMs: 60_000, renew: false }).acquire();
    const lost = timers.fn();
    holdfast.on('lost', lost);
    timers.advanceTimersByTime(60_000);
    expect(lost).toHaveBeenCalledTimes(1);
    await lease.release();
  });
});
