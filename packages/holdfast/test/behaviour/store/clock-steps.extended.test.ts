/**
 * Steps of the server's wall clock: a lease may expire immediately, but the queue survives steps of minutes.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import { open } from '../support/instance.ts';
import { freshName, queued } from '../support/server.ts';

let server: RedisProcess;
let unavailable: string | undefined;

beforeAll(async () => {
  try {
    server = await startServer({ clockShift: true });
  } catch (error) {
    unavailable = (error as Error).message;
    if (!/clock shift unavailable/.test(unavailable)) throw error;
  }
});

beforeEach(({ skip }) => skip(unavailable !== undefined, unavailable));
afterAll(() => server?.shutdown());

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

test('tokens increase when the clock steps back by less than a quarter of an hour, however old the name is', async () => {
  const name = freshName();
  /** Uses a new instance, which has no cached state for the name. */
  const token = async () => {
    await using one = await open(server.port);
    return await one.holdfast.lock(name).use(({ fencingToken }) => fencingToken);
  };
  await token();
  await server.shiftClock(DAY_MS - MINUTE_MS);
  const before = await token();
  await server.shiftClock(DAY_MS + MINUTE_MS);
  await server.command('EXISTS', `holdfast:{${name}}:fence:`);
  await server.shiftClock(DAY_MS - 12 * MINUTE_MS);
  expect(await token()).toBeGreaterThan(before);
  await server.shiftClock(0);
});

test('twenty minutes after its last grant nothing is left of a name, however it was granted', async () => {
  await using one = await open(server.port);
  await using other = await open(server.port);
  const names = [freshName(), freshName()];
  const fences = () => Promise.all(names.map((name) => server.command('PTTL', `holdfast:{${name}}:fence:`)));
  const older = () =>
    Promise.all(names.map((name) => server.command('PEXPIRE', `holdfast:{${name}}:fence:`, 5_000)));
  const locks = names.map((name) => one.holdfast.lock(name));
  const grants = [
    () => Promise.all(locks.map((lock) => lock.use(() => {}))),
    () => one.holdfast.all(names).use(() => {}),
    () => Promise.all(names.map((name) => other.holdfast.lock(name).use(() => {}))),
    async () => {
      const held = await one.holdfast.all(names).acquire();
      const waiting = names.map((name) => other.holdfast.lock(name).acquire());
      for (const name of names) await queued(server, name, 1);
      await older();
      await held.release();
      for (const lease of waiting) await (await lease).release();
    },
  ];
  for (const grant of grants) {
    await grant();
    for (const ttl of await fences()) {
      expect(ttl).toBeGreaterThan(15 * MINUTE_MS);
      expect(ttl).toBeLessThanOrEqual(20 * MINUTE_MS);
    }
    await older();
  }
});

test('a waiter keeps its place when the clock steps back by a minute and forward again', async () => {
  await using holder = await open(server.port);
  await using waiter = await open(server.port, { kind: 'node-redis 6' });
  await using newcomer = await open(server.port);
  const name = freshName();
  await server.shiftClock(-60_000);
  await holder.holdfast.lock(name, { ttlMs: 30_000, renew: false }).acquire();
  const waiting = waiter.holdfast.lock(name).acquire();
  await queued(server, name, 1);
  await server.shiftClock(0);
  expect(await newcomer.holdfast.lock(name).tryAcquire()).toBeUndefined();
  await using served = await waiting;
  expect(served.remainingMs()).toBeGreaterThan(0);
});
