/** A skip means that somebody else has the lock, and never that the caller's own lease has expired. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Holdfast } from '../../../src/index.ts';
import { controlled, serversForFile, stoppedClock, TTL } from '../support/controlled.ts';
import { recorded } from '../support/events.ts';
import { freshName, isFree } from '../support/server.ts';

const server = serversForFile(3);
const ONCE = { minHoldMs: 50 * TTL };
const mixed = (one: Holdfast, name: string) => one.all([name, one.semaphore(`${name}:total`, { limit: 2 })]);
const TRIES: Record<string, (one: Holdfast, name: string, job: () => void) => Promise<unknown>> = {
  'a lock': (one, name, job) => one.lock(name, { cooldownMs: TTL }).tryUse(job, ONCE),
  'an identifier': (one, name, job) => one.lock(name).tryUse(job, { identifier: 'ann' }),
  'a waitMs of 0': (one, name, job) => one.lock(name).use(job, { ...ONCE, waitMs: 0 }),
  'a semaphore': (one, name, job) => one.semaphore(name, { limit: 1 }).tryUse(job, ONCE),
  'a set of locks': (one, name, job) => one.all([name, `${name}:other`]).tryUse(job),
  'a mixed set': (one, name, job) => mixed(one, name).tryUse(job, ONCE),
  'a mixed set with a waitMs of 0': (one, name, job) => mixed(one, name).use(job, { waitMs: 0 }),
  'a read-write lock': (one, name, job) => one.readWrite(name).write.tryUse(job),
  'transact()': (one, name, job) => one.lock(name).transact([], job, { waitMs: 0 }),
};
const CASES = Object.entries(TRIES).flatMap(([what, call]) =>
  (/read-write|transact/.test(what) ? [1] : [1, 3]).map((nodes) => ({ what, call, nodes })),
);

describe.each(CASES)('$what on $nodes servers', ({ call, nodes }) => {
  async function prepared() {
    const clock = stoppedClock();
    // A node whose reply is still unread after a block is asked only after a short timer.
    const ticking = setInterval(() => clock.advance(20), 20);
    onTestFinished(() => clearInterval(ticking));
    const one = await controlled(nodes === 1 ? server() : [0, 1, 2].map((i) => server(i)));
    await call(one.holdfast, freshName(), () => {});
    await one.idle();
    return { ...one, block: () => clock.block(TTL), name: freshName(), job: vi.fn() };
  }

  test('tries again if the lease expires before its reply is read', async () => {
    const { holdfast, block, name, job } = await prepared();
    const ended = call(holdfast, name, job);
    process.nextTick(block);
    await ended;
    expect(job).toHaveBeenCalledOnce();
  });

  test('tries again if the lease expires before its function', async () => {
    const { holdfast, block, name, job } = await prepared();
    holdfast.on('acquired', vi.fn().mockImplementationOnce(block));
    await call(holdfast, name, job);
    expect(job).toHaveBeenCalledOnce();
  });

  test('rejects if every lease expires, and leaves the lock free', async () => {
    const { holdfast, idle, block, name, job } = await prepared();
    const stop = vi.fn(block);
    holdfast.on('acquired', stop);
    await expect(call(holdfast, name, job)).rejects.toMatchObject({
      name: 'AcquireTimeoutError',
      message: expect.stringContaining('it was granted, but'),
    });
    expect(job).not.toHaveBeenCalled();
    stop.mockImplementation(() => {});
    await idle();
    await call(holdfast, name, job);
    expect(job).toHaveBeenCalledOnce();
  });
});

test('tryAcquire warns, and rejects after four replies that outlast the lease', async () => {
  const clock = stoppedClock();
  const { holdfast, wire, idle } = await controlled(server());
  const warnings = recorded(holdfast, 'warning');
  for (let i = 0; i < 5; i++)
    void wire.hold('acquire').then((call) => {
      clock.block(TTL);
      return call.reply();
    });
  const lock = holdfast.lock(freshName(), ONCE);
  await expect(lock.tryAcquire()).rejects.toThrow('expired during the round trip');
  await idle();
  expect([wire.sent('acquire').length, await isFree(server(), lock.name)]).toEqual([4, true]);
  expect(warnings).toMatchObject([{ code: 'HOLDFAST_TTL_TOO_SHORT' }]);
});

test('a try that waits rejects if its own leases have used up its wait', async () => {
  const clock = stoppedClock();
  const { holdfast } = await controlled(server());
  const blocked = vi.fn(() => clock.block(TTL));
  holdfast.on('acquired', blocked);
  const call = holdfast.lock(freshName(), ONCE).tryUse(() => {}, { waitMs: 1.5 * TTL });
  await expect(call).rejects.toThrow('has not run');
  expect(blocked).toHaveBeenCalledTimes(2);
});

test('a try skips if somebody else has taken the lock since its own lease expired', async () => {
  const clock = stoppedClock();
  const { holdfast, wire } = await controlled(server());
  const [name, sent] = [freshName(), wire.hold('acquire')];
  const ended = holdfast.lock(name).tryUse(() => {});
  await (await sent).run();
  clock.block(TTL);
  await server().command('SET', name, 'somebody', 'PX', TTL);
  await (await sent).reply();
  expect(await ended).toEqual({ acquired: false });
});

test('a try does not take its own expired lease for another holder if the release fails', async () => {
  const clock = stoppedClock();
  const { holdfast, wire } = await controlled(server());
  holdfast.on('acquired', () => clock.block(TTL));
  void wire.hold('release').then((call) => call.fail('ERR refused'));
  await expect(holdfast.lock(freshName(), ONCE).tryUse(() => {})).rejects.toThrow('has not run');
});

test.each([
  { limit: undefined, runs: 0 },
  { limit: 1, runs: 0 },
  { limit: 2, runs: 1 },
])(
  'a try with the limit $limit that reaches the server after minHoldMs runs $runs times',
  async ({ limit, runs }) => {
    const clock = stoppedClock();
    const { holdfast, wire, idle } = await controlled(server());
    const [name, job] = [freshName(), vi.fn()];
    const sent = wire.hold(limit ? 'semaphoreAcquire' : 'acquire');
    const target = limit ? holdfast.semaphore(name, { limit }) : holdfast.lock(name);
    const ended = target.tryUse(job, { minHoldMs: 2 * TTL }).catch((error) => error.name);
    const call = await sent;
    clock.block(2 * TTL);
    await call.reply();
    expect(await ended).toEqual(runs ? { acquired: true } : 'AcquireTimeoutError');
    expect(job).toHaveBeenCalledTimes(runs);
    await idle();
    if (runs === 0) expect(await target.tryUse(job)).toEqual({ acquired: true });
  },
);

test('a try that the server has granted in time runs, even if its reply is read after minHoldMs', async () => {
  const clock = stoppedClock();
  const { holdfast, wire } = await controlled(server());
  const [name, sent] = [freshName(), wire.hold('acquire')];
  const ended = holdfast.lock(name, { minHoldMs: TTL }).tryUse(() => {});
  await (await sent).run();
  clock.block(TTL);
  // The same time passes on the server.
  await server().command('DEL', name);
  const fence = `holdfast:{${name}}:fence:`;
  const [member] = (await server().command('ZRANGE', fence, 0, 0)) as string[];
  await server().command('ZINCRBY', fence, TTL * 1_000, member as string);
  await (await sent).reply();
  expect(await ended).toEqual({ acquired: true });
});

test.each([
  { meanwhile: 'is free', command: ['DEL'], acquired: true },
  { meanwhile: 'has another holder', command: ['SET', 'somebody'], acquired: false },
])('a takeover that expires unused resolves with $acquired if the lock $meanwhile', async (how) => {
  const clock = stoppedClock();
  const { holdfast, wire } = await controlled(server());
  const [lock, own] = [holdfast.lock(freshName()), { identifier: 'ann' }];
  for (let i = 0; i < 2; i++) await lock.acquire(own);
  const sent = wire.hold('adopt');
  const ended = lock.tryUse(() => {}, own);
  await (await sent).run();
  clock.block(TTL);
  await server().command(how.command[0] as string, lock.name, ...how.command.slice(1));
  await (await sent).reply();
  expect((await ended).acquired).toBe(how.acquired);
});
