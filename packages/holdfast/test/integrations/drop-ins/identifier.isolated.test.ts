/** An `identifier` that others know before the acquire, as a job's id is. */
import type { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { serversOf } from '../../../src/integrations/drop-in/servers.ts';
import type { HoldEnd } from '../../../src/session/observer.ts';
import { type Any, OURS, useWorlds, type World } from './support.ts';

const newWorld = useWorlds();
const { Mutex, Semaphore, RedlockMutex, RedlockMultiSemaphore } = OURS.semaphore;
/** Longer than a test may take. */
const PATIENT = { lockTimeout: 600_000, acquireTimeout: 600_000 };
const ONCE = { acquireAttemptsLimit: 1 };

/** Whether the mutex or the semaphore has a holder on this client's server. */
async function isTaken(client: Redis): Promise<boolean> {
  const key = 'holdfast-semaphore:a';
  const type = await client.type(key);
  const stored =
    type === 'hash' ? Object.entries(await client.hgetall(key)).flat() : await client.zrange(key, '0', '-1');
  return [await client.get('mutex:a'), ...stored].some((value) => value?.includes('hf1-'));
}

describe.each<[string, number, (world: World, options: object) => Any]>([
  ['Mutex', 1, ({ redis }, options) => new Mutex(redis, 'a', options)],
  ['Semaphore', 1, ({ redis }, options) => new Semaphore(redis, 'a', 1, options)],
  ['RedlockMutex', 3, ({ clients }, options) => new RedlockMutex(clients, 'a', options)],
  [
    'RedlockMultiSemaphore',
    3,
    ({ clients }, options) => new RedlockMultiSemaphore(clients, 'a', 3, 2, options),
  ],
])('%s', (_, serverCount, create) => {
  const make = (world: World, options: object = {}) => create(world, { ...PATIENT, ...options });

  test.each([
    ['chosen', { identifier: 'job' }],
    ['read', {}],
  ])('nobody takes up a grant that its caller has yet to see, with a %s identifier', async (_, options) => {
    await using world = await newWorld(serverCount);
    await using other = await world.restrictedTo('allkeys allchannels +@all');
    // The first two acquires of an instance take further round trips, to load their scripts.
    for (const earlier of [make(world), make(world)]) {
      await earlier.acquire();
      await earlier.release();
    }
    await world.idle();
    const first = make(world, options);
    const external = { identifier: first.identifier, acquiredExternally: true };
    const resume = world.stall('down');
    const acquiring = first.acquire();
    await eventually(async () => (await Promise.all(other.clients.map(isTaken))).every(Boolean));
    expect(await make(other, external).tryAcquire()).toBe(false);

    resume();
    await acquiring;
    const second = make(other, external);
    expect(await second.tryAcquire()).toBe(true);
    first.stopRefresh();
    await second.release();
    await make(other).acquire();
  });

  test('one hold lasts from the grant to the release', async () => {
    await using world = await newWorld(serverCount);
    const holder = make(world);
    await holder.acquire();
    const ends: HoldEnd['how'][] = [];
    const { session } = (serversOf(world.clients).instance as Any).context;
    session.observe({ holdBegan: () => (end: HoldEnd) => ends.push(end.how) });
    const lock = make(world, { identifier: 'job' });
    await Promise.all([lock.acquire(), holder.release()]);
    expect(ends).toEqual([]);
    await lock.release();
    expect(ends).toEqual(['released']);
    await world.idle();
    expect(await make(world, ONCE).tryAcquire()).toBe(true);
  });
});
