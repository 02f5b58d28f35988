/** As in the originals, a drop-in's lock expires when its user says, without Holdfast's default cooldown. */
import { expect, test } from 'vitest';
import { type Any, OURS, useWorlds } from './support.ts';

const TTL_MS = 600_000;
const newWorld = useWorlds();

const LOCKS: Record<string, (redis: Any) => Promise<{ renew(): Promise<unknown> }>> = {
  async redlock(redis) {
    const lock = await new OURS.redlock.default([redis]).acquire(['job'], TTL_MS);
    return { renew: () => lock.extend(TTL_MS) };
  },
  async redlock4(redis) {
    const lock = await new OURS.redlock4([redis]).lock('job', TTL_MS);
    return { renew: () => lock.extend(TTL_MS) };
  },
};

test.for(Object.entries(LOCKS))('the key of %s lasts no longer than its ttl', async ([, acquire]) => {
  await using world = await newWorld();
  const expectNoCooldown = async () =>
    expect(await world.redis.pttl('job')).toSatisfy((ms: number) => ms > 0 && ms <= TTL_MS);
  const lock = await acquire(world.redis);
  await expectNoCooldown();
  await lock.renew();
  await expectNoCooldown();
});

test('the key of a refreshed Mutex lasts no longer than its lockTimeout', async () => {
  await using world = await newWorld();
  const mutex = new OURS.semaphore.Mutex(world.redis, 'job', { lockTimeout: TTL_MS });
  await mutex.acquire();
  expect(await world.redis.pttl('mutex:job')).toSatisfy((ms: number) => ms > 0 && ms <= TTL_MS);
  await mutex.release();
});
