/** A lease that ends while its work may still be running keeps its cooldown. */
import { describe, expect, test } from 'vitest';
import { Holdfast, type Lock, MemoryServer } from '../../../src/index.ts';
import { withResolvers } from '../../../src/util/resolvers.ts';
import { controlled, serversForFile, stoppedClock, TTL } from '../support/controlled.ts';
import { abortedAt } from '../support/events.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();
const COOLDOWN = { ttlMs: TTL, cooldownMs: TTL / 2 };

async function inMemory(): Promise<[Holdfast, Holdfast]> {
  const options = { server: new MemoryServer() };
  return [Holdfast.inMemory(options), Holdfast.inMemory(options)];
}

async function onServer(): Promise<[Holdfast, Holdfast]> {
  return [(await controlled(server())).holdfast, (await controlled(server())).holdfast];
}

/** Starts a function that returns when its signal aborts, as if it had given up on a request. */
async function working(lock: Pick<Lock, 'use'>) {
  const began = withResolvers<void>();
  const outcome = lock
    .use(({ signal }) => {
      began.resolve();
      return abortedAt(signal);
    })
    .catch((error: unknown) => error);
  await began.promise;
  return { outcome };
}

async function expectCooldown(holdfast: Holdfast, name: string): Promise<void> {
  expect(await holdfast.lock(name).tryAcquire()).toBeUndefined();
  const seen = await holdfast.inspect(name);
  const freeAgainInMs = seen.state === 'free' ? 0 : seen.freeAgainInMs;
  expect(freeAgainInMs).toBeGreaterThan(COOLDOWN.cooldownMs / 2);
  expect(freeAgainInMs).toBeLessThanOrEqual(COOLDOWN.cooldownMs + 1);
}

describe.each([
  { place: 'in memory', open: inMemory },
  { place: 'on a server', open: onServer },
])('$place', ({ open }) => {
  test.each([0, 1])(
    'close() with a drain of %i ms leaves the cooldown',
    { meta: { warnings: ['HOLDFAST_DRAIN_TIMEOUT'] } },
    async (drainMs) => {
      const [[here, there], name] = [await open(), freshName()];
      const { outcome } = await working(here.lock(name, COOLDOWN));
      await here.close({ drainMs });
      expect(await outcome).toMatchObject({ reason: 'closed' });
      await expectCooldown(there, name);
    },
  );

  test('close() leaves the cooldown of a part of all(), and frees the other parts', async () => {
    const [[here, there], name, plain] = [await open(), freshName(), freshName()];
    await here.all([here.lock(name, COOLDOWN), plain]).acquire();
    await here.close();
    await expectCooldown(there, name);
    expect((await there.inspect(plain)).state).toBe('free');
  });

  test('maxHoldMs leaves the cooldown', async () => {
    const clock = stoppedClock();
    const [[here, there], name] = [await open(), freshName()];
    const { outcome } = await working(here.lock(name, { ...COOLDOWN, maxHoldMs: 60_000 }));
    clock.advance(60_000);
    expect(await outcome).toMatchObject({ reason: 'max-hold' });
    await expectCooldown(there, name);
  });

  test('work that finishes during the drain leaves none', async () => {
    const [[here, there], name] = [await open(), freshName()];
    const lease = await here.lock(name, COOLDOWN).acquire();
    await Promise.all([here.close({ drainMs: TTL }), lease.release()]);
    expect((await there.inspect(name)).state).toBe('free');
  });
});
