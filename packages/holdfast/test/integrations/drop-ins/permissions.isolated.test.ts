/** Redis users that may do only what the original library needs. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Any, type Libraries, ORIGINALS, OURS, outcomeOf, useWorlds, type World } from './support.ts';

const TTL_MS = 600_000;
const ONCE = { acquireAttemptsLimit: 1, refreshInterval: 0, lockTimeout: TTL_MS };
const KEYS = '+@all ~app:* ~mutex:* ~semaphore:*';
const COMMANDS = '~* +info +eval +evalsha +get +set +del';
const newWorld = useWorlds();

const redlockOf = ({ redlock }: Libraries, { clients }: World, retryCount = 0): Any =>
  new redlock.default(clients, { retryCount, retryDelay: 5, retryJitter: 5 });

function watchWarnings(): () => string[] {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.map(([, options]) => (options as Any).code);
}

describe.each([1, 3])('on %i servers', (serverCount) => {
  test.for([KEYS, `${COMMANDS} +exists`])('redlock works with %s, and warns once', async (rules) => {
    const warnings = watchWarnings();
    for (const libraries of [ORIGINALS, OURS]) {
      await using full = await newWorld(serverCount);
      await using world = await full.restrictedTo(rules);
      const lock = await redlockOf(libraries, world).acquire(['app:a', 'app:b'], TTL_MS);
      await expect(redlockOf(OURS, full).acquire(['app:b'], TTL_MS)).rejects.toThrow('quorum');
      await (await lock.extend(TTL_MS)).release();
      const v4 = await new libraries.redlock4(world.clients).lock('app:c', TTL_MS);
      await (await v4.extend(TTL_MS)).unlock();

      const lease = await redlockOf(OURS, full).acquire(['app:d'], TTL_MS);
      const redlock = redlockOf(libraries, world);
      await expect(redlock.acquire(['app:d'], TTL_MS)).rejects.toThrow('quorum');
      await (await redlock.extend({ ...lease }, TTL_MS)).release();
      await redlockOf(OURS, full, -1).acquire(['app:a', 'app:c', 'app:d'], TTL_MS);
    }
    expect(warnings()).toEqual(['HOLDFAST_PLAIN_LOCKS']);
  });

  test.for([KEYS, `${COMMANDS} +pexpire`])('a mutex works with %s', async (rules) => {
    watchWarnings();
    for (const { semaphore } of [ORIGINALS, OURS]) {
      await using full = await newWorld(serverCount);
      await using world = await full.restrictedTo(rules);
      for (const [key, holder, other] of [
        ['a', world, full],
        ['b', full, world],
      ] as const) {
        const create = ({ clients }: World, options?: object) =>
          new semaphore.RedlockMutex(clients, key, { ...ONCE, ...options });
        await create(holder, { identifier: 'id' }).acquire();
        expect(await create(other).tryAcquire()).toBe(false);
        const external = create(other, { identifier: 'id', acquiredExternally: true });
        await external.acquire();
        await external.release();
        await create(holder, { acquireAttemptsLimit: Infinity }).acquire();
      }
    }
  });

  test('restricted and unrestricted callers wait for each other', async () => {
    watchWarnings();
    await using full = await newWorld(serverCount);
    await using world = await full.restrictedTo(KEYS);
    const increment = async () => full.redis.set('count', Number(await full.redis.get('count')) + 1);
    const callers = [world, full, world, full, world, full];
    await Promise.all(callers.map((one) => redlockOf(OURS, one, -1).using(['app:a'], TTL_MS, increment)));
    expect(await full.redis.get('count')).toBe('6');
  });

  test('a semaphore names the permissions that it needs', async () => {
    await using full = await newWorld(serverCount);
    await using world = await full.restrictedTo(KEYS);
    const create = ({ clients }: World, options?: object) =>
      new OURS.semaphore.RedlockSemaphore(clients, 'a', 1, { ...ONCE, identifier: 'id', ...options });
    const message = await outcomeOf(() => create(world).tryAcquire());
    expect(message).toContain('~holdfast-semaphore:*');
    await expect(create(world, { acquiredExternally: true }).tryAcquire()).rejects.toThrow('~holdfast:*');
    await using granted = await full.restrictedTo(`${KEYS} ${message.match(/~\S+\*/g)?.join(' ')}`);
    expect(await create(granted).tryAcquire()).toBe(true);
  });
});

test('a forbidden name does not affect other names', async () => {
  const warnings = watchWarnings();
  await using full = await newWorld();
  await using world = await full.restrictedTo(`${KEYS} ~holdfast:*`);
  await expect(redlockOf(OURS, world).acquire(['forbidden'], TTL_MS)).rejects.toThrow('quorum');
  expect((await redlockOf(OURS, world).acquire(['app:a'], TTL_MS)).value).toMatch(/^hf1-/);
  expect(warnings()).toEqual([]);
});

test('an escaped name does not fall back to the unescaped key', async () => {
  await using full = await newWorld();
  await using world = await full.restrictedTo(`${COMMANDS} +exists`);
  await expect(redlockOf(OURS, world).acquire(['holdfast:a'], TTL_MS)).rejects.toThrow('~holdfast:*');
});
