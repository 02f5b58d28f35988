/** A caller's own limit with `localTurns`, and in the error of a wait. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { open } from '../support/instance.ts';
import { freshName } from '../support/server.ts';

const server = sharedServer();

describe.each([
  {
    where: 'on a server',
    async start() {
      const instance = await open(server.port);
      onTestFinished(() => instance[Symbol.asyncDispose]());
      return instance.holdfast;
    },
  },
  {
    where: 'in memory',
    async start() {
      const holdfast = Holdfast.inMemory();
      onTestFinished(() => holdfast.close());
      return holdfast;
    },
  },
])('$where', ({ start }) => {
  test('local turns keep to their limit beside a higher one', async () => {
    const [holdfast, name] = [await start(), freshName()];
    const service = holdfast.semaphore(name, { limit: 2, localTurns: true });
    const script = holdfast.semaphore(name, { limit: 50, localTurns: true });
    let [running, most] = [0, 0];
    const work = async () => {
      most = Math.max(most, ++running);
      await script.use(() => {});
      running--;
    };
    const held = await service.acquire(2);
    const calls = Array.from({ length: 12 }, () => service.use(work));
    await eventually(async () => (await service.inspect()).queueLength === 12);
    await script.use(() => {});
    expect((await service.inspect()).queue.map(({ limit }) => limit)).toEqual(Array(12).fill(2));
    await held.release();
    await Promise.all(calls);
    expect(most).toBeLessThanOrEqual(2);
  });

  test('no local turn begins on a slot from a raise that has been removed', async () => {
    const [holdfast, name] = [await start(), freshName()];
    const service = holdfast.semaphore(name, { limit: 1, slots: true });
    const turns = holdfast.semaphore(name, { limit: 1, slots: true, localTurns: true });
    const low = await service.acquire();
    await service.setLimit(2);
    const [first, second] = [turns.acquire(), turns.acquire()];
    const high = await first;
    expect(high.slots[0]?.slot).toBe(1);
    await service.removeLimit();
    await low.release();
    // A turn relies on the server's last confirmation for 20 ms.
    await sleep(30);
    await high.release();
    await using next = await second;
    expect(next.slots[0]?.slot).toBe(0);
  });

  test.each([false, true])('a timeout names the lower limit, with localTurns: %s', async (localTurns) => {
    const [holdfast, name] = [await start(), freshName()];
    await using _job = await holdfast.semaphore(name, { limit: 50 }).acquire();
    const cautious = holdfast.semaphore(name, { limit: 1, waitMs: 250, localTurns });
    // The first call has lowered the stored limit, so the second has only the holder to go by.
    await expect(cautious.acquire()).rejects.toThrow('its own limit of 1 is reached');
    await expect(cautious.acquire()).rejects.toThrow('its own limit of 1 is reached');
  });
});

test('a timeout says when the holders are too many to count those of a lower limit', async () => {
  await using instance = await open(server.port);
  const name = freshName();
  const service = instance.holdfast.semaphore(name, { limit: 5_000 });
  const script = instance.holdfast.semaphore(name, { limit: 10 });
  await Promise.all(Array.from({ length: 2_000 }, () => service.acquire()));
  await service.setLimit(5_000);
  await script.use(() => {}, { waitMs: 0 });
  await Promise.all(Array.from({ length: 10 }, () => service.acquire()));
  await expect(script.acquire({ waitMs: 0 })).rejects.toThrow('more than 2,000 holders');
  await service.removeLimit();
  await expect(script.acquire({ waitMs: 250 })).rejects.toThrow('more than 2,000 holders');
});
