/** Reservations and results that last longer than a timer can wait, and than a lock's other keys live. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { open } from '../support/instance.ts';
import { freshName } from '../support/server.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const YEAR_MS = 366 * DAY_MS;

const server = sharedServer();
const expiryOf = async (key: string) => Number(await server.command('PTTL', key));

const ONCE_PER = {
  minHoldMs: (holdfast: Holdfast, minHoldMs: number, fn: () => void) =>
    holdfast.lock('job', { minHoldMs }).tryUse(fn),
  'minHoldMs of all()': (holdfast: Holdfast, minHoldMs: number, fn: () => void) =>
    holdfast.all(['a', 'b'], { minHoldMs }).tryUse(fn),
  keepMs: (holdfast: Holdfast, keepMs: number, fn: () => void) =>
    holdfast.singleFlight('job', fn, { keepMs }),
};

it.each(Object.entries(ONCE_PER))('%s lasts for a year in memory, and no longer', async (_, attempt) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using holdfast = Holdfast.inMemory();
  const days: number[] = [];
  for (let day = 0; day < 400; day++) {
    await attempt(holdfast, YEAR_MS - HOUR_MS, () => void days.push(day));
    await vi.advanceTimersByTimeAsync(DAY_MS);
  }
  expect(days).toEqual([0, 366]);
  await expect(async () => attempt(holdfast, YEAR_MS + 1, () => {})).rejects.toThrow(RangeError);
});

it('keeps a result on the server for a year, until it is forgotten', async () => {
  await using one = await open(server.port);
  await using other = await open(server.port);
  const name = freshName();
  await one.holdfast.singleFlight(name, () => 'old', { keepMs: YEAR_MS });
  expect(await other.holdfast.singleFlight(name, () => 'new')).toBe('old');
  expect(await expiryOf(`holdfast:{${name}}:result:`)).toBeGreaterThan(YEAR_MS - HOUR_MS);
  await one.holdfast.forget(name);
  expect(await other.holdfast.singleFlight(name, () => 'new')).toBe('new');
});

it('keeps the process info for as long as the reservation, but not that of a skipped process', async () => {
  await using one = await open(server.port);
  await using skipped = await open(server.port);
  const name = freshName();
  async function infoExpiry(holdfast: Holdfast): Promise<number> {
    const { holder } = await holdfast.lock(freshName()).use((lease) => holdfast.inspect(lease.name));
    return await expiryOf(`holdfast:process:${holder?.clientId}`);
  }
  for (const { holdfast } of [one, skipped])
    await holdfast.lock(name, { minHoldMs: YEAR_MS }).tryUse(() => {});
  expect(await infoExpiry(one.holdfast)).toBeGreaterThan(await expiryOf(name));
  expect(await infoExpiry(skipped.holdfast)).toBeLessThanOrEqual(HOUR_MS);
});

it('serves a waiter when a reservation ends that has outlived its fence', async () => {
  await using one = await open(server.port);
  const lock = one.holdfast.lock(freshName());
  const token = await lock.use(({ fencingToken }) => fencingToken, { minHoldMs: YEAR_MS });
  // As it is a day later: the token is the time of the grant in µs.
  const aged = String(await server.command('GET', lock.name)).replace(/\d+$/, `${token - DAY_MS * 1_000}`);
  await server.command('SET', lock.name, aged, 'KEEPTTL');
  expect(await server.command('DEL', `holdfast:{${lock.name}}:fence:`)).toBe(1);
  const next = lock.use(({ fencingToken }) => fencingToken, { waitMs: Infinity });
  await eventually(async () => (await one.holdfast.inspect(lock.name)).queueLength === 1);
  await server.command('PEXPIRE', lock.name, 1);
  expect(await next).toBeGreaterThan(token);
});

it('accepts more than a day only for a lock, and says so', async () => {
  await using holdfast = Holdfast.inMemory();
  const weekly = { minHoldMs: 7 * DAY_MS };
  const permits = holdfast.semaphore('permits', { limit: 1 });
  for (const call of [
    () => Holdfast.inMemory(weekly),
    () => holdfast.readWrite('document', weekly),
    () => permits.acquire(weekly),
    () => holdfast.all(['job', permits], weekly),
    async () => holdfast.adopt(await (await permits.acquire()).detach(), weekly),
  ])
    await expect(async () => call()).rejects.toThrow(/^minHoldMs: .*a day.*set it on a plain lock/);
  const adopted = await holdfast.adopt(await (await holdfast.lock('job').acquire()).detach(), weekly);
  await adopted.release();
  expect((await holdfast.inspect('job')).freeAgainInMs).toBeGreaterThan(6 * DAY_MS);
});
