/** An operator's limit on a semaphore of the redis-semaphore drop-in. */
import { expect, test } from 'vitest';
import { Holdfast } from '../../../src/index.ts';
import { type Any, OURS, useWorlds } from './support.ts';

const newWorld = useWorlds();

test.each([1, 3])('caps and raises the drop-in on %i server(s), until it is removed', async (count) => {
  await using world = await newWorld(count);
  await using holdfast = new Holdfast(world.clients, { prefix: false });
  const { Semaphore, RedlockSemaphore } = OURS.semaphore;
  const [Class, client] = count > 1 ? [RedlockSemaphore, world.clients] : [Semaphore, world.redis];
  async function admitted(limit: number): Promise<number> {
    const holders: Any[] = [];
    for (;;) {
      const one = new Class(client, 'vendor', limit, { acquireAttemptsLimit: 1 });
      await world.idle();
      if (!(await one.tryAcquire())) break;
      holders.push(one);
    }
    await Promise.all(holders.map((one) => one.release()));
    return holders.length;
  }
  const operator = holdfast.semaphore('holdfast-semaphore:vendor');

  await operator.setLimit(2);
  await holdfast.semaphore(operator.name, { limit: 9, limitVersion: 1 }).use(() => {});
  await holdfast.semaphore(operator.name, { limit: 9, limitVersion: 2 }).use(() => {});
  expect([await admitted(1), await admitted(4)]).toEqual([1, 2]);
  await operator.setLimit(6);
  expect(await admitted(4)).toBe(6);
  await operator.removeLimit();
  expect(await admitted(4)).toBe(4);
});
