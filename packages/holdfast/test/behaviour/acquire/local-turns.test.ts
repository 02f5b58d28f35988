/**
 * `localTurns`: a grant passes once through the local callers that were already waiting, and then goes to the
 * next process.
 */
import { once } from 'node:events';
import { beforeEach, describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { DeadlockError, Holdfast, type Lease } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { COOLDOWN_MS } from '../../suites/timeouts.ts';
import { controlled, stoppedClock, TTL } from '../support/controlled.ts';
import { type Instance, KINDS, open } from '../support/instance.ts';
import { callsDuring, freshName, queued } from '../support/server.ts';
import { expectGrowing } from '../support/tokens.ts';

let a: Instance;
let b: Instance;
/** Without local turns. */
let other: Instance;
const server = sharedServer();
beforeEach(async () => {
  a = await open(server.port, { kind: KINDS[0], localTurns: true });
  b = await open(server.port, { kind: KINDS[1], localTurns: true });
  other = await open(server.port);
  return async () => {
    await other[Symbol.asyncDispose]();
    await a[Symbol.asyncDispose]();
    await b[Symbol.asyncDispose]();
  };
});

/** Records the order of the holders, and their tokens. */
class Notes {
  readonly order: string[] = [];
  readonly tokens: number[] = [];

  async use({ holdfast }: Instance, name: string, who: string, work?: () => Promise<unknown>): Promise<void> {
    await holdfast.lock(name).use(async ({ fencingToken }) => {
      this.order.push(who);
      this.tokens.push(fencingToken);
      await work?.();
    });
  }
}

/** A lease of `a`, and `count` more local callers that arrived before the grant. */
async function contended(name: string, count: number, options = {}) {
  const lock = a.holdfast.lock(name, options);
  const before = await other.holdfast.lock(name).acquire();
  const first = lock.acquire();
  const others = Array.from({ length: count }, () => lock.acquire());
  await queued(server, name, 1);
  await before.release();
  // Not every test awaits these.
  for (const one of others) one.catch(() => {});
  return { lock, first: await first, others };
}

describe('a lock with local turns', () => {
  test('serves the local waiters, then the next process', async () => {
    const name = freshName();
    const notes = new Notes();
    const held = await other.holdfast.lock(name).acquire();
    const begun = once(process, 'a1 has it');
    const late = begun.then(() => notes.use(a, name, 'a4'));
    const first = notes.use(a, name, 'a1', async () => process.emit('a1 has it' as never));
    await queued(server, name, 1);
    const all = [
      notes.use(b, name, 'b1'),
      notes.use(a, name, 'a2'),
      notes.use(a, name, 'a3'),
      notes.use(b, name, 'b2'),
    ];
    await queued(server, name, 2);
    await held.release();
    await Promise.all([first, ...all, late]);
    expect(notes.order).toEqual(['a1', 'a2', 'a3', 'b1', 'b2', 'a4']);
    expectGrowing(notes.tokens);
  });

  test('costs three commands for each round and a confirmation every 20 ms, however many have their turn', async () => {
    const name = freshName();
    const startedAt = performance.now();
    const { first, others } = await contended(name, 50);
    const scripts = await callsDuring(server, ['evalsha', 'eval'], async () => {
      await first.release();
      for (const other of others) await (await other).release();
    });
    expect(scripts).toBeLessThanOrEqual(2 + (performance.now() - startedAt) / 20);
  });

  test('never makes another process wait for more than 64 turns', async () => {
    const name = freshName();
    const notes = new Notes();
    const held = await other.holdfast.lock(name).acquire();
    const all = Array.from({ length: 100 }, () => notes.use(b, name, 'b'));
    await queued(server, name, 1);
    all.push(notes.use(a, name, 'a'));
    await queued(server, name, 2);
    await held.release();
    await Promise.all(all);
    expect(notes.order.indexOf('a')).toBeLessThanOrEqual(64);
    expectGrowing(notes.tokens);
  });

  test('issues a higher token after a process dies mid-round', {
    meta: { warnings: ['HOLDFAST_RELEASE_FAILED'] },
  }, async () => {
    const name = freshName();
    const { first, others } = await contended(name, 3);
    await first.release();
    const second = (await others[0]) as Lease;
    await second.release();
    const third = (await others[1]) as Lease;
    // If the server's clock stops or steps back, only the fence keeps tokens increasing.
    const fence = Number(
      ((await server.command('ZRANGE', fenceOf(name), '0', '0', 'WITHSCORES')) as string[])[1],
    );
    expect(fence).toBeGreaterThan(third.fencingToken);
    expectGrowing([first.fencingToken, second.fencingToken, third.fencingToken]);
    await a.end();
    await server.command('PEXPIRE', name, 1);
    const next = await b.holdfast.lock(name).acquire();
    expect(next.fencingToken).toBeGreaterThan(fence);
  });

  test('reports a loss to the holder, and starts no turn until the server grants one', async () => {
    const name = freshName();
    const { first, others } = await contended(name, 2, { ttlMs: 60_000, renewEveryMs: 130 });
    await first.release();
    const second = (await others[0]) as Lease;
    // Queue first, or `a` could notice the loss and retake the free lock.
    const waiting = b.holdfast.lock(name).acquire();
    await queued(server, name, 1);
    await b.holdfast.lock(name).forceRelease();
    const next = await waiting;
    await eventually(() => second.signal.aborted, { what: 'told' });
    let begun = false;
    void others[1]?.then(() => {
      begun = true;
    });
    await second.release();
    await queued(server, name, 1);
    expect(begun).toBe(false);
    await next.release();
    expect(((await others[1]) as Lease).fencingToken).toBeGreaterThan(next.fencingToken);
  });

  test('a caller can cancel without a round trip', async () => {
    const name = freshName();
    const { lock, first } = await contended(name, 0);
    // No renewal is in flight while commands are counted.
    await first.renew();
    const leaving = new AbortController();
    const waits = [lock.acquire({ signal: leaving.signal }), lock.acquire({ waitMs: 30 })];
    // It may time out before the assertion below awaits it.
    waits[1]?.catch(() => {});
    const calls = await callsDuring(server, ['evalsha', 'eval'], async () => {
      leaving.abort(new Error('enough'));
      await expect(waits[0]).rejects.toThrow('enough');
      await expect(waits[1]).rejects.toMatchObject({ name: 'AcquireTimeoutError' });
    });
    expect(calls).toBe(0);
    await first.release();
    await (await lock.acquire()).release();
  });

  test('if the caller that queues for the process cancels, the next one inherits its position', async () => {
    const name = freshName();
    const notes = new Notes();
    const held = await other.holdfast.lock(name).acquire();
    const leaving = new AbortController();
    const asks = a.holdfast.lock(name).acquire({ signal: leaving.signal });
    await queued(server, name, 1);
    const all = [notes.use(a, name, 'a'), notes.use(b, name, 'b')];
    await queued(server, name, 2);
    leaving.abort();
    await expect(asks).rejects.toMatchObject({ name: 'AbortError' });
    await queued(server, name, 2);
    await held.release();
    await Promise.all(all);
    expect(notes.order).toEqual(['a', 'b']);
  });

  test('each turn has its own maxHoldMs', async () => {
    const clock = stoppedClock();
    const { holdfast, idle } = await controlled(server, { localTurns: true, maxHoldMs: TTL });
    const lock = holdfast.lock(freshName());
    const before = await other.holdfast.lock(lock.name, { ttlMs: TTL }).acquire();
    const turns = [lock.acquire(), lock.acquire(), lock.acquire()] as const;
    await queued(server, lock.name, 1);
    await before.release();
    const first = await turns[0];
    clock.advance(TTL / 10);
    await idle();
    await first.release();
    const second = await turns[1];
    // The time of the first turn is over, but not that of the second.
    for (let step = 0; step < 19; step++) {
      clock.advance(TTL / 20);
      await idle();
    }
    expect(second.remainingMs()).toBeGreaterThan(0);
    clock.advance(TTL / 20);
    expect(second.lost?.reason).toBe('max-hold');
    // Nobody has to release it: the key expires, which the test brings forward.
    await idle();
    expect(await server.command('PTTL', lock.name)).toSatisfy((ms) => ms > 0 && ms <= TTL + COOLDOWN_MS);
    await server.command('DEL', lock.name);
    clock.advance(TTL / 20);
    await (await turns[2]).release();
  });

  test('each turn has its own guarded writes', async () => {
    const name = freshName();
    const { first, others } = await contended(name, 1);
    expect(await first.guard([['INCR', `${name}:count`]])).toEqual([1]);
    expect(await first.guard([['INCR', `${name}:count`]])).toEqual([2]);
    await first.release();
    const second = (await others[0]) as Lease;
    expect(await second.guard([['INCR', `${name}:count`]])).toEqual([3]);
    await expect(first.guard([['INCR', `${name}:count`]])).rejects.toThrow('released');
    await second.release();
  });

  test('detects a deadlock between two local waiters', async () => {
    const [one, other] = [freshName(), freshName()];
    let holders = 0;
    const nested = async ({ holdfast }: Instance, outer: string, inner: string) =>
      holdfast.lock(outer).use(async () => {
        holders++;
        await eventually(() => holders === 2);
        await holdfast.lock(inner).use(() => {});
      });
    const ends = await Promise.allSettled([nested(a, one, other), nested(a, other, one)]);
    const failed = ends.filter((end) => end.status === 'rejected');
    expect(failed.map(({ reason }) => reason)).toEqual([expect.any(DeadlockError)]);
  });

  test('inspect and forceRelease see the current turn locally, and the first turn remotely', async () => {
    const name = freshName();
    const { first, others } = await contended(name, 2);
    await first.release();
    const second = (await others[0]) as Lease;
    const tokenIn = async (holdfast: Holdfast) => (await holdfast.inspect(name)).fencingToken;
    expect(await tokenIn(a.holdfast)).toBe(second.fencingToken);
    expect(await tokenIn(b.holdfast)).toBe(first.fencingToken);
    expect(await a.holdfast.inspect(name)).toMatchObject({
      queueLength: 1,
      queue: [{ waitedMs: expect.any(Number) }],
    });
    expect(await b.holdfast.inspect(name)).toMatchObject({ queueLength: 0, queue: [] });
    expect(await a.holdfast.lock(name).forceRelease(first.fencingToken)).toBe('lost');
    expect(await a.holdfast.lock(name).forceRelease(second.fencingToken)).toBe('released');
    expect(await second.renew()).toBe('lost');
    await ((await others[1]) as Lease).release();
  });

  test('close() ends all turns, and leaves nothing behind', async () => {
    const name = freshName();
    const { first, others } = await contended(name, 2);
    const ended = Promise.allSettled(others);
    void first.release();
    await a.holdfast.close();
    for (const end of await ended) if (end.status === 'rejected') expect(end.reason.name).toBe('ClosedError');
    expect(await server.command('EXISTS', name)).toBe(0);
  });
});

describe('a semaphore with local turns', () => {
  test('passes each permit on locally, and never exceeds the limit', async () => {
    // A local turn is confirmed with the server every 20 ms, so the count would depend on the machine.
    stoppedClock();
    await using first = await open(server.port, { kind: KINDS[0], localTurns: true, ttlMs: TTL });
    await using second = await open(server.port, { kind: KINDS[1], localTurns: true, ttlMs: TTL });
    await using blocker = await open(server.port, { ttlMs: TTL });
    const name = freshName('semaphore');
    const tokens: number[] = [];
    const order: string[] = [];
    let held = 0;
    const use = ({ holdfast }: Instance, who: string) =>
      holdfast.semaphore(name, { limit: 2 }).use(async ({ fencingToken }) => {
        held++;
        expect(held).toBeLessThanOrEqual(2);
        tokens.push(fencingToken);
        order.push(who);
        await server.command('PING');
        held--;
      });
    const before = await blocker.holdfast.semaphore(name, { limit: 2 }).acquire(2);
    const all = Array.from({ length: 40 }, (_, i) => (i % 2 === 0 ? use(first, 'a') : use(second, 'b')));
    const calls = await callsDuring(server, ['evalsha', 'eval'], async () => {
      await before.release();
      await Promise.all(all);
    });
    expect(new Set(tokens).size).toBe(40);
    // Two or three for each permit that a process gets, where each grant of its own would cost two.
    expect(calls).toBeLessThan(40);
    expect(order.lastIndexOf('b')).toBeGreaterThan(order.indexOf('a'));
  });
});

test('localTurns is rejected over a quorum', async () => {
  const clients = [a, b, other].map(({ client }) => client);
  expect(() => new Holdfast(clients, { prefix: false, localTurns: true })).toThrow('localTurns');
});

const fenceOf = (name: string) => `holdfast:{${name}}:fence:`;

describe.each([
  ['not renewed', () => ({ renew: false })],
  ['with an identifier', () => ({ identifier: freshName() })],
] as const)('leases that are %s', (_, options) => {
  test('take local turns too, and each has a value of its own on the server', async () => {
    const name = freshName();
    const order: string[] = [];
    const tokens: number[] = [];
    const values = new Set<unknown>();
    const use = ({ holdfast }: Instance, who: string) =>
      holdfast.lock(name).use(async ({ fencingToken }) => {
        order.push(who);
        tokens.push(fencingToken);
        values.add(await server.command('GET', name));
        if (who === 'a1') late = use(a, 'a4');
      }, options());
    let late: Promise<unknown> | undefined;
    const held = await other.holdfast.lock(name).acquire();
    const all: Promise<unknown>[] = [];
    for (const [where, who] of [
      [a, 'a1'],
      [b, 'b1'],
      [a, 'a2'],
      [a, 'a3'],
      [b, 'b2'],
    ] as const) {
      all.push(use(where, who));
      await queued(server, name, all.length);
    }
    await held.release();
    await Promise.all(all);
    await late;
    expect(order).toEqual(['a1', 'a2', 'a3', 'b1', 'b2', 'a4']);
    expectGrowing(tokens);
    expect(values.size).toBe(6);
  });
});

test('a higher limit applies to its callers, while those with the old one keep sharing turns', async () => {
  const name = freshName();
  const [before, after] = [
    a.holdfast.semaphore(name, { limit: 1 }),
    a.holdfast.semaphore(name, { limit: 3 }),
  ];
  const held = await before.acquire();
  const waiting = before.acquire();
  await eventually(async () => (await before.inspect()).queueLength === 1);
  const raised = await after.acquire();
  expect(await before.inspect()).toMatchObject({ held: 2, queueLength: 1 });
  await Promise.all([held.release(), raised.release()]);
  await (await waiting).release();
});
