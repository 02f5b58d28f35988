/** The first grant of an instance waits for the check whether its server is a node of a Cluster. */
import { expect, test } from 'vitest';
import type { Holdfast } from '../../../src/index.ts';
import { controlled, serversForFile, stoppedClock } from '../support/controlled.ts';

const server = serversForFile();
const ttlMs = 60_000;

/** Makes the first call of an instance. Its lease has expired when `check` replies. */
async function expiredDuringCheck<T>(call: (holdfast: Holdfast) => Promise<T>) {
  const clock = stoppedClock();
  const { holdfast, wire, idle } = await controlled(server(), { ttlMs, commandTimeoutMs: 10 * ttlMs });
  const checking = wire.hold('serverInfo');
  const result = call(holdfast);
  const check = await checking;
  await idle();
  clock.block(ttlMs);
  return { holdfast, check, result };
}

test.each([
  ['tryAcquire', {}],
  ['acquire', {}],
  ['acquire', { localTurns: true }],
  ['tryAcquire', { minHoldMs: ttlMs }],
] as const)('%s with %j requests a lease again that expired during the check', async (call, options) => {
  const { check, result } = await expiredDuringCheck((holdfast) =>
    holdfast.lock(`${call}:${Object.keys(options)}`, { ...options, waitMs: 10 * ttlMs })[call](),
  );
  await check.reply();
  const lease = await result;
  expect(lease?.remainingMs()).toBeGreaterThan(0.9 * ttlMs);
  expect(await lease?.release()).toBe('released');
});

test.each(['locks', 'a lock and a permit'])('all() of %s requests its leases again', async (name) => {
  const { check, result } = await expiredDuringCheck((holdfast) => {
    const second = name === 'locks' ? `${name}:b` : holdfast.semaphore(`${name}:b`, { limit: 1 });
    return holdfast.all([`${name}:a`, second]).use(({ leases }) => leases.map((one) => one.remainingMs()));
  });
  await check.reply();
  expect((await result).map((ms) => ms > 0.9 * ttlMs)).toEqual([true, true]);
});

test('transact() reads again under its new lease', async () => {
  await server().command('SET', 'stock', 'old');
  const { check, result } = await expiredDuringCheck((holdfast) =>
    holdfast.lock('shop').transact([['GET', 'stock']], ([stock]) => stock),
  );
  await server().command('SET', 'stock', 'new');
  await check.reply();
  expect(await result).toBe('new');
});

test.each([0, 1, 2, 4, 8, 16, 32, 64])(
  'close() %i microtasks after the check leaves no lock',
  async (steps) => {
    const name = `closing:${steps}`;
    const { holdfast, check, result } = await expiredDuringCheck((one) => one.lock(name).acquire());
    const outcome = result.catch((error) => error.name);
    await check.reply();
    for (let step = 0; step < steps; step++) await undefined;
    await holdfast.close();
    expect(await outcome).toBe('ClosedError');
    expect(await server().command('EXISTS', name)).toBe(0);
  },
);

test('adopt() fails as after a slow reply, and can be repeated', async () => {
  const { holdfast: sender } = await controlled(server());
  const text = (await sender.lock('moved').acquire({ ttlMs })).detach();
  const { holdfast, check, result } = await expiredDuringCheck((one) => one.adopt(text));
  await check.reply();
  await expect(result).rejects.toMatchObject({
    name: 'ConnectionError',
    message: expect.stringContaining('retry with the same string'),
  });
  expect(await (await holdfast.adopt(text)).release()).toBe('released');
});
