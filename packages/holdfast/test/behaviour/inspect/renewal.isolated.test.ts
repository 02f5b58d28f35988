/** `inspect()` judges each lease by its terms, throughout its life. The leases are in memory, in simulated time. */
import { describe, expect, test } from 'vitest';
import { Holdfast, type Lease, type LeaseOptions, MemoryServer } from '../../../src/index.ts';
import { renewalOf } from '../../../src/protocol/terms.ts';
import { inSimulatedTime } from '../../model/time.ts';

const KINDS = {
  lock: (holdfast: Holdfast) => ({
    acquire: (options: LeaseOptions) => holdfast.lock('a', options).acquire(),
    inspect: () => holdfast.inspect('a'),
  }),
  semaphore: (holdfast: Holdfast) => ({
    acquire: (options: LeaseOptions) => holdfast.semaphore('a', { ...options, limit: 2 }).acquire(),
    inspect: async () => (await holdfast.semaphore('a').inspect()).leases[0],
  }),
  'read-write lock': (holdfast: Holdfast) => ({
    acquire: (options: LeaseOptions) => holdfast.readWrite('a', options).read.acquire(),
    inspect: async () => (await holdfast.readWrite('a').inspect()).leases[0],
  }),
};

describe.each(Object.entries(KINDS))('a %s', (_, kind) => {
  /** The states that a lease with the default TTL of 10 s passes through within 30 s. */
  async function statesOf(options: LeaseOptions, act?: (lease: Lease) => unknown): Promise<string[]> {
    const states: string[] = [];
    await inSimulatedTime(async () => {
      await using holdfast = new Holdfast(new MemoryServer(), { prefix: 'lock' });
      holdfast.on('warning', () => {});
      const { acquire, inspect } = kind(holdfast);
      const lease = await acquire(options);
      await act?.(lease);
      for (let i = 0; i < 150; i++) {
        await new Promise((resolve) => setTimeout(resolve, 200));
        const state = (await inspect())?.renewal?.state;
        if (state !== undefined && state !== states.at(-1)) states.push(state);
      }
      await lease.release();
    });
    return states;
  }

  test.each<[LeaseOptions, string[]]>([
    [{}, ['on time']],
    [{ renewEveryMs: 9_000 }, ['on time']],
    [{ maxHoldMs: 20_000 }, ['on time', 'unknown']],
    [{ maxHoldMs: 20_000, renewEveryMs: 500, cooldownMs: 0 }, ['on time', 'unknown']],
    [{ maxHoldMs: 4_000 }, ['unknown']],
    [{ renew: false }, ['unknown']],
    [{ minHoldMs: 25_000 }, ['reserved', 'on time']],
  ])('with %j and a living holder is %j', async (options, states) => {
    expect(await statesOf(options)).toEqual(states);
  });

  test.each<LeaseOptions>([{}, { renewEveryMs: 9_000 }, { maxHoldMs: 20_000 }, { maxHoldMs: 86_400_000 }])(
    'with %j is marked once its renewals stop',
    async (options) => {
      expect(await statesOf(options, (lease) => lease.stopRenewing())).toEqual(['on time', 'missed']);
    },
  );

  test.each<LeaseOptions>([{}, { maxHoldMs: 4_000 }])(
    'with %j is reserved after a long detach()',
    async (options) => {
      expect(await statesOf(options, (lease) => lease.detach({ ttlMs: 3_600_000 }))).toEqual(['reserved']);
    },
  );

  test('has a ttlMs only if its renewal is always due within a third of that', async () => {
    const ttlOf = async (options: LeaseOptions) => {
      await using holdfast = new Holdfast(new MemoryServer(), { prefix: 'lock', ttlMs: 600_000 });
      const { acquire, inspect } = kind(holdfast);
      await using _lease = await acquire(options);
      return (await inspect())?.ttlMs;
    };
    const all = [{}, { maxHoldMs: 900_000 }, { renewEveryMs: 500_000 }];
    expect(await Promise.all(all.map(ttlOf))).toEqual([605_000, undefined, undefined]);
  });
});

test('the rounding of an expiry does not change the state of a dead holder with a maxHoldMs of 15 s', () => {
  const terms = { ttlMs: 15_000, everyMs: 3_333, lastsMs: 20_000 };
  const states = [7_999, 8_000, 8_001].map(
    (remainingMs) => renewalOf({ terms, heldForMs: 7_000, remainingMs }).state,
  );
  expect(states).toEqual(['missed', 'missed', 'missed']);
});
