/** `isAcquired` of an object whose lock a second object renews or releases, by the same identifier. */
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { extendedUnless } from '../../suites/tiers.ts';
import { type Any, OURS, useWorlds } from './support.ts';

const newWorld = useWorlds();
/** The CommonJS build shares no state with the module under test, just like another process. */
const ELSEWHERE: Any = createRequire(import.meta.url)('../../../bundle/redis-semaphore.cjs');
const SHORT_MS = 3_000;
const LONG = { lockTimeout: 600_000, refreshInterval: 0 };

/** Holdfast has no adapter for this, as for a mock, so it uses redis-semaphore's format. */
const plain = (redis: Redis) => ({ eval: redis.eval.bind(redis), evalsha: redis.evalsha.bind(redis) });

describe.concurrent.each<[string, number, (clients: Redis[]) => unknown[]]>([
  ['Mutex', 1, ([redis]) => [redis, 'a']],
  ['MultiSemaphore', 1, ([redis]) => [redis, 'a', 3, 2]],
  ['RedlockMutex', 3, (clients) => [clients, 'a']],
  ['RedlockMultiSemaphore', 3, (clients) => [clients, 'a', 3, 2]],
  ['Mutex', 1, ([redis]) => [plain(redis as Redis), 'a']],
  ['Semaphore', 1, ([redis]) => [plain(redis as Redis), 'a', 2]],
])('%s (%#)', (kind, serverCount, argumentsFor) => {
  async function acquired(options: object) {
    const world = await newWorld(serverCount);
    const args = argumentsFor(world.clients);
    const make = (more: object, library = OURS.semaphore) => new library[kind](...args, { ...LONG, ...more });
    const first = make(options);
    await first.acquire();
    const second = (library?: Any, more?: object) =>
      make({ identifier: first.identifier, acquiredExternally: true, ...more }, library);
    return { ...world, first, make, second };
  }

  test.each([0, 100_000])(
    'is false at once after its release (refreshInterval: %i)',
    async (refreshInterval) => {
      await using one = await acquired({ refreshInterval });
      await one.second().release();
      expect(one.first.isAcquired).toBe(false);
      await one.first.release();
    },
  );

  test.for([
    ['this', OURS.semaphore],
    ['another', ELSEWHERE],
  ])(
    'follows the renewals and the release in %s process',
    extendedUnless(kind === 'MultiSemaphore'),
    async ([, library]) => {
      await using one = await acquired({ lockTimeout: SHORT_MS });
      const second = one.second(library, { lockTimeout: 600_000, refreshInterval: 100 });
      await second.acquire();
      await sleep(SHORT_MS + 200);
      expect(one.first.isAcquired).toBe(true);
      await second.release();
      await eventually(() => !one.first.isAcquired);
    },
  );
});

test('a release under the same identifier on other servers changes nothing', async () => {
  await using here = await newWorld();
  await using there = await newWorld();
  const [ours, theirs] = [here, there].map(
    ({ redis }) => new OURS.semaphore.Mutex(plain(redis), 'a', { ...LONG, identifier: 'job' }),
  );
  await Promise.all([ours.acquire(), theirs.acquire()]);
  await theirs.release();
  expect(ours.isAcquired).toBe(true);
});

test('a lock whose identifier nobody knows is not read, and expires', async () => {
  await using world = await newWorld();
  let calls = 0;
  const client = { ...plain(world.redis) };
  const { evalsha } = client as Any;
  client.evalsha = ((...args: unknown[]) => ++calls && evalsha(...args)) as Any;
  const mutex = new OURS.semaphore.Mutex(client, 'a', { ...LONG, lockTimeout: 400 });
  await mutex.acquire();
  await eventually(() => !mutex.isAcquired);
  expect(calls).toBe(1);
});
