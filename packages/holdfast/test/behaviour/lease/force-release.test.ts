/** `forceRelease` of a lease that the same instance holds. */
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { controlled, serversForFile, TTL } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile(3);

function primitive(holdfast: Holdfast, kind: string) {
  const name = freshName();
  if (kind === 'read-write lock') {
    const owner = holdfast.readWrite(name);
    return { owner, side: owner.write, inspect: () => owner.inspect() };
  }
  if (kind === 'semaphore') {
    const owner = holdfast.semaphore(name, { limit: 1 });
    return { owner, side: owner, inspect: () => owner.inspect() };
  }
  const owner = holdfast.lock(name, { localTurns: kind === 'lock with localTurns' });
  return { owner, side: owner, inspect: () => holdfast.inspect(name) };
}

const ALL = ['lock', 'lock with localTurns', 'semaphore', 'read-write lock'];
const connected = async (...on: Parameters<typeof controlled>) => (await controlled(...on)).holdfast;

describe.each([
  { place: 'in memory', kinds: ALL, open: async () => Holdfast.inMemory({ ttlMs: TTL, waitMs: TTL }) },
  { place: 'on a server', kinds: ALL, open: () => connected(server()) },
  { place: 'on a quorum', kinds: ['lock', 'semaphore'], open: () => connected([0, 1, 2].map(server)) },
])('$place', ({ kinds, open }) => {
  test.each(kinds)('the holder of a %s is aborted before the next one begins', async (kind) => {
    await using holdfast = await open();
    const { owner, side, inspect } = primitive(holdfast, kind);
    const lease = await side.acquire();
    const next = side.acquire().then(() => lease.signal.aborted);
    await eventually(async () => (await inspect()).queueLength === 1);
    await owner.forceRelease(lease.fencingToken);
    expect(lease.lost?.reason).toBe('lost');
    expect(await next).toBe(true);
  });

  test('without a token, only the holder of that lock is aborted', async () => {
    await using holdfast = await open();
    const lock = holdfast.lock(freshName());
    const [lease, other] = [await lock.acquire(), await holdfast.lock(freshName()).acquire()];
    expect(await lock.forceRelease()).toBe('released');
    expect([lease.isHeld, other.isHeld]).toEqual([false, true]);
    expect(await lease.release()).toBe('lost');
  });

  test('the other holders of a semaphore keep their leases', async () => {
    await using holdfast = await open();
    const semaphore = holdfast.semaphore(freshName(), { limit: 2 });
    const [lease, other] = [await semaphore.acquire(), await semaphore.acquire()];
    await semaphore.forceRelease(lease.fencingToken);
    expect([lease.isHeld, other.isHeld]).toEqual([false, true]);
  });
});
