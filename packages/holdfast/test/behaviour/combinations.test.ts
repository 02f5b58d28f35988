/** How options interact. */
import { beforeEach, describe, expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Holdfast, MemoryServer } from '../../src/index.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { COOLDOWN_MS } from '../suites/timeouts.ts';
import { instanceOf, open } from './support/instance.ts';
import { intercepted } from './support/intercept.ts';
import { PRIMITIVES } from './support/primitives.ts';
import { freshName } from './support/server.ts';
import { pass } from './support/time.ts';

const LONG = 600_000;
const server = sharedServer();

describe.each(['on a server', 'in memory'])('%s', (where) => {
  let a: Holdfast;
  let b: Holdfast;
  let name: string;
  beforeEach(async () => {
    const memory = { client: new MemoryServer(), end: () => {} };
    const options = { ttlMs: LONG, waitMs: LONG };
    const make = () => (where === 'in memory' ? instanceOf(memory, options) : open(server.port, options));
    const [first, second] = [await make(), await make()];
    [a, b, name] = [first.holdfast, second.holdfast, freshName()];
    return () => Promise.all([first, second].map((one) => one[Symbol.asyncDispose]()));
  });

  describe.each(PRIMITIVES)('an adopted $kind', ({ of, serverMs }) => {
    test.each(['grant', 'release'] as const)('keeps its minHoldMs from the %s', async (minHoldFrom) => {
      const lease = await of(a, name).acquire({ minHoldMs: LONG, minHoldFrom });
      const adopted = await a.adopt((await b.adopt(lease.detach())).detach());
      expect(await adopted.release()).toBe('released');
      expect(await of(b, name).tryAcquire()).toBeUndefined();
    });

    test('has the ttl of its adopter', async () => {
      await b.adopt((await of(a, name).acquire()).detach(), { ttlMs: 60_000 });
      expect(await serverMs(b, name)).toBeLessThanOrEqual(60_000 + COOLDOWN_MS);
    });
  });

  test('a lease that cools down can neither be adopted nor taken over', async () => {
    const lock = a.lock(name, { cooldownMs: LONG });
    const text = (await lock.acquire({ identifier: 'job' })).detach({ ttlMs: 1 });
    await eventually(async () => Number((await b.inspect(name)).remainingMs) < LONG);
    await expect(b.adopt(text)).rejects.toMatchObject({ name: 'NotAdoptedError' });
    expect(await lock.tryAcquire({ identifier: 'job' })).toBeUndefined();
  });

  test('a failed inner all() leaves the minHoldMs of the outer lease', async () => {
    await b.lock(`${name}:b`).acquire();
    const job = a.lock(name, { reentrant: true, minHoldMs: LONG });
    expect(await job.use(() => a.all([job, `${name}:b`]).tryAcquire())).toBeUndefined();
    expect(await b.lock(name).tryAcquire()).toBeUndefined();
  });

  describe('with localTurns', () => {
    /** Longer than a confirmation from the server counts. */
    const STALE_MS = 25;

    test('no turn begins after a forced release', async () => {
      const lock = a.lock(name, { localTurns: true });
      const [first, second] = [lock.acquire(), lock.acquire()];
      await first;
      const waiting = b.lock(name).acquire();
      await b.lock(name).forceRelease();
      const other = await waiting;
      await pass(STALE_MS);
      expect(await (await first).release()).toBe('lost');
      await other.release();
      expect((await second).fencingToken).toBeGreaterThan(other.fencingToken);
    });

    test('no turn begins above a lowered limit', async () => {
      const other = await b.semaphore(name, { limit: 2 }).acquire();
      const seats = a.semaphore(name, { localTurns: true });
      const [first, second] = [seats.acquire(), seats.acquire()];
      await first;
      await b.semaphore(name).setLimit(1);
      await pass(STALE_MS);
      expect(await (await first).release()).toBe('released');
      expect((await seats.inspect()).held).toBe(1);
      await other.release();
      await second;
    });

    test('a waiter gets the lock that was taken from a hung holder of its process', async () => {
      const lock = a.lock(name, { localTurns: true });
      const hung = await lock.acquire();
      const waiting = lock.acquire();
      await b.lock(name).forceRelease();
      expect((await waiting).fencingToken).toBeGreaterThan(hung.fencingToken);
    });

    test('a semaphore serves the callers of a process in order', async () => {
      const seats = a.semaphore(name, { limit: 1, localTurns: true });
      const callers = Array.from({ length: 100 }, (_, i) => i);
      const order: number[] = [];
      await Promise.all(callers.map((i) => seats.use(() => order.push(i))));
      expect(order).toEqual(callers);
    });

    test('callers with and without slots get what they asked for', async () => {
      const calls = [false, true, false, true].map((slots) =>
        a.semaphore(name, { limit: 1, localTurns: true, slots }).use((lease) => lease.slots.length),
      );
      expect(await Promise.all(calls)).toEqual([0, 1, 0, 1]);
    });
  });
});

test.each(PRIMITIVES)('a failed adoption does not shorten a detached $kind', async ({ of, serverMs }) => {
  await using api = await open(server.port, { ttlMs: LONG });
  await using worker = intercepted(server.port, { ttlMs: 60_000 });
  const name = freshName();
  const text = (await of(api.holdfast, name).acquire()).detach();
  await serverMs(api.holdfast, name);
  let closed: Promise<void> | undefined;
  worker.wire.forward = async (command) => {
    const reply = await worker.wire.deliver(command);
    if (command.keys.includes(name)) closed ??= worker.holdfast.close();
    return reply;
  };
  await expect(worker.holdfast.adopt(text)).rejects.toMatchObject({ name: 'ClosedError' });
  await closed;
  expect(await serverMs(api.holdfast, name)).toBeGreaterThan(60_000);
  expect((await api.holdfast.adopt(text)).isHeld).toBe(true);
});

test('an adoption whose reply outlasts its ttl can be retried', {
  meta: { warnings: ['HOLDFAST_TTL_TOO_SHORT'] },
}, async () => {
  await using one = intercepted(server.port, { ttlMs: LONG });
  const text = (await one.holdfast.lock(freshName()).acquire()).detach();
  one.wire.forward = (command) => one.wire.deliver(command).finally(() => pass(10));
  await expect(one.holdfast.adopt(text, { ttlMs: 5 })).rejects.toMatchObject({ name: 'ConnectionError' });
  expect((await one.holdfast.adopt(text)).isHeld).toBe(true);
});

test('a grant whose reply was lost in an outage does not stay for its minHoldMs', async () => {
  await using one = intercepted(server.port, { minHoldMs: LONG, commandTimeoutMs: 50 });
  await using other = await open(server.port);
  // Loads the script.
  await other.holdfast.lock(freshName()).acquire();
  const name = freshName();
  let delivered: Promise<unknown> | undefined;
  one.wire.forward = async (command) => {
    if (command.keys.includes(name)) delivered ??= one.wire.deliver(command);
    throw new Error('Connection is closed.');
  };
  await expect(one.holdfast.lock(name).tryAcquire()).rejects.toMatchObject({ name: 'ConnectionError' });
  const token = await delivered;
  expect(await server.command('GET', name)).toContain(`:${token}`);
  // The outage outlasts the first attempt to undo it.
  await pass(200);
  one.wire.forward = one.wire.deliver;
  await eventually(() => other.holdfast.lock(name).tryAcquire(), { withinMs: 8_000 });
});

test.each<[string, (one: Holdfast, name: string) => Promise<unknown>]>([
  ['localTurns has no effect', (one, name) => one.lock(name, { localTurns: true, minHoldMs: 1 }).acquire()],
  [
    'maxHoldMs does not carry over',
    async (one, name) => (await one.lock(name, { maxHoldMs: LONG }).acquire()).detach(),
  ],
  [
    'the ttlMs of detach()',
    async (one, name) => (await one.lock(name, { minHoldMs: LONG }).acquire()).detach({ ttlMs: 1 }),
  ],
  [
    'inner reentrant call',
    (one, name) => one.lock(name).use(() => one.lock(name, { reentrant: true, minHoldMs: 1 }).acquire()),
  ],
  [
    'another minHoldFrom',
    async (one, name) =>
      one.adopt((await one.lock(name, { minHoldMs: LONG }).acquire()).detach(), {
        minHoldMs: 1,
        minHoldFrom: 'release',
      }),
  ],
  ['the waitMs of a part', (one, name) => one.all([one.lock(name, { waitMs: 1 })]).acquire()],
  ['lists it twice', (one, name) => one.all([name, one.lock(name, { minHoldMs: 1 })]).acquire()],
])('warns once: %s', async (text, call) => {
  await using one = Holdfast.inMemory();
  const warnings: unknown[] = [];
  one.on('warning', (warning) => warnings.push(warning));
  for (const name of ['a', 'b']) await call(one, name);
  expect(warnings).toEqual([{ code: 'HOLDFAST_OPTION_IGNORED', message: expect.stringContaining(text) }]);
});
