/** Requests, replies and grant messages that are late, repeated or out of order. */
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import type { HoldfastOptions } from '../../../src/index.ts';
import { COOLDOWN_MS } from '../../suites/timeouts.ts';
import { controlled, serversForFile, stoppedClock, TTL, VALID } from '../support/controlled.ts';
import { PRIMITIVES } from '../support/primitives.ts';
import { freshName, queueKey } from '../support/server.ts';

const server = serversForFile();
const OTHER = 'hf1-other.process:1';

async function setUp(options?: Partial<HoldfastOptions>) {
  const clock = stoppedClock();
  const instance = await controlled(server(), options);
  const name = freshName();
  const abort = new AbortController();
  return {
    ...instance,
    clock,
    name,
    abort,
    acquire() {
      const acquiring = instance.holdfast.lock(name).acquire({ signal: abort.signal });
      acquiring.catch(() => {});
      return acquiring;
    },
    holder: () => server().command('GET', name),
    setHolder: (value = OTHER) => server().command('SET', name, value, 'PX', TTL),
    queueLength: () => server().command('ZCARD', queueKey(name)),
  };
}

type Setup = Awaited<ReturnType<typeof setUp>>;

/** Plays the part of another process's release, whose message depends on real time, for the only waiter. */
async function releaserFor({ name, idle, setHolder }: Setup) {
  const entries = await server().command('ZRANGE', queueKey(name), 0, 0, 'WITHSCORES');
  const [entry = '', joinedUs] = entries as string[];
  const [holderId, , , channel = ''] = entry.split(' ');
  const tell = async (text: string) => {
    await server().command('PUBLISH', channel, `${holderId} ${text}`);
    await idle();
  };
  const dequeue = () => server().command('ZREM', queueKey(name), entry);
  /** @param afterMs when the lease began, counted from when the waiter joined the queue */
  const announce = (token: number, { leaseMs = TTL + COOLDOWN_MS, afterMs = 0 } = {}) =>
    tell(`${token} ${Number(joinedUs) + afterMs * 1_000} ${leaseMs}`);
  const grant = (token: number) => Promise.all([setHolder(`${holderId}:${token}`), dequeue()]);
  return {
    dequeue,
    announce,
    grant,
    askToPoll: () => tell('ask'),
    async handOff(token: number, terms?: Parameters<typeof announce>[1]) {
      await grant(token);
      await announce(token, terms);
    },
  };
}

/** A waiter that is queued and subscribed, with no request in flight. */
async function waiting(given?: Setup) {
  const all = given ?? (await setUp());
  await server().command('SET', all.name, OTHER, 'PX', TTL, 'NX');
  const before = all.wire.sent('acquire').length;
  const acquiring = all.acquire();
  // It polls once it has subscribed.
  await eventually(() => all.wire.sent('acquire').length > before + 1, { everyMs: 1 });
  await all.idle();
  return { ...all, acquiring, ...(await releaserFor(all)) };
}

async function polling() {
  const all = await waiting();
  const [poll] = await Promise.all([all.wire.hold('acquire'), all.askToPoll()]);
  return { ...all, poll };
}

describe('a poll that is overtaken by the hand-off', () => {
  test('does not release the lease in use', async () => {
    const { poll, handOff, acquiring, idle, holder } = await polling();
    await handOff(7);
    const lease = await acquiring;
    await poll.reply();
    await idle();
    expect(await holder()).toBe(lease.holderId);
  });

  test('does not release it either if it has queued the waiter anew', async () => {
    const { poll, dequeue, handOff, acquiring, idle, holder } = await polling();
    await dequeue();
    await poll.run();
    await handOff(7);
    const lease = await acquiring;
    await poll.reply();
    await idle();
    expect(await holder()).toBe(lease.holderId);
  });

  test.each([null, OTHER])('and by the release leaves nothing behind if it finds %s', async (next) => {
    const { poll, handOff, acquiring, idle, holder, setHolder, queueLength } = await polling();
    await handOff(7);
    await (await acquiring).release();
    if (next !== null) await setHolder(next);
    await poll.reply();
    await idle();
    expect([await holder(), await queueLength()]).toEqual([next, 0]);
  });
});

describe('the validity of a lease', () => {
  test('that was handed off counts from the hand-off, even if the clocks were compared by a slow reply', async () => {
    const all = await setUp();
    await all.setHolder();
    const [first, poll] = [all.wire.hold('acquire'), all.wire.hold('acquire')];
    const acquiring = all.acquire();
    await (await first).run();
    all.clock.block(20_000);
    await (await first).reply();
    await poll;
    await (await releaserFor(all)).handOff(7, { afterMs: 5_000 });
    // The server's 5,000 ms may be 4,995 of ours.
    expect((await acquiring).remainingMs()).toBe(VALID + 4_995 - 20_000);
  });

  test('that was offered counts from before its confirmation', async () => {
    const { wire, clock, handOff, acquiring } = await waiting();
    clock.block(50_000);
    const [confirmation] = await Promise.all([wire.hold('acquire'), handOff(7, { leaseMs: 0 })]);
    clock.block(7_000);
    await confirmation.reply();
    expect((await acquiring).remainingMs()).toBe(VALID - 7_000);
  });

  test.each([
    [TTL / 2 - 1, VALID - TTL / 2 + 1],
    [TTL / 2, VALID],
    [VALID, VALID],
  ])('whose reply took %i ms is %i ms for a caller that can request it again', async (tookMs, validMs) => {
    const { wire, clock, acquire } = await setUp();
    const [request, acquiring] = [wire.hold('acquire'), acquire()];
    await request;
    clock.block(tookMs);
    await (await request).reply();
    expect((await acquiring).remainingMs()).toBe(validMs);
  });

  test.each([
    [VALID - 1, 1],
    [VALID, VALID],
  ])(
    'whose reply took %i ms is %s for tryAcquire, which requests an expired one again',
    async (tookMs, validMs) => {
      const { holdfast, wire, clock, name, idle, holder } = await setUp();
      const [request, trying] = [wire.hold('acquire'), holdfast.lock(name).tryAcquire()];
      await request;
      clock.block(tookMs);
      await (await request).reply();
      const lease = await trying;
      await idle();
      expect([lease?.remainingMs(), await holder()]).toEqual([validMs, lease?.holderId ?? null]);
    },
  );
});

test('a lease that expired before the reply to its poll was read is requested again', async () => {
  const { poll, clock, idle, grant, acquiring } = await polling();
  await grant(7);
  await poll.run();
  await grant(8);
  clock.block(VALID);
  await poll.reply();
  await idle();
  // Fires the poll timer, which is overdue.
  clock.advance(2_000);
  const lease = await acquiring;
  expect([lease.fencingToken, lease.isHeld]).toEqual([8, true]);
});

test('a request that wins after its acquire has timed out is undone, even if the first undo is lost', async () => {
  const { holdfast, wire, clock, name, idle, holder } = await setUp({ commandTimeoutMs: 1_000 });
  const [request, trying] = [wire.hold('acquire'), holdfast.lock(name).tryAcquire()];
  await idle();
  clock.advance(1_000);
  await expect(trying).rejects.toThrow();
  await idle();
  const undo = wire.hold('release');
  await (await request).reply();
  await undo;
  for (const ms of [1_000, 100]) {
    expect(await holder()).not.toBeNull();
    clock.advance(ms);
    await idle();
  }
  expect(await holder()).toBeNull();
});

describe('a grant message', () => {
  test.each([
    { ageMs: TTL / 10, leaseMs: TTL, cooldownMs: 0, token: 7 },
    { ageMs: TTL / 10 + 1, leaseMs: TTL, cooldownMs: 0, token: 8 },
    { ageMs: 0, leaseMs: TTL - 1, cooldownMs: 0, token: 8 },
    { ageMs: 0, leaseMs: TTL + 10, cooldownMs: 10, token: 7 },
    { ageMs: 0, leaseMs: TTL + 9, cooldownMs: 10, token: 8 },
  ])(
    'of age $ageMs for $leaseMs ms (cooldown: $cooldownMs) is confirmed unless fresh and whole',
    async (row) => {
      const all = await setUp();
      const lock = all.holdfast.lock(all.name, { cooldownMs: row.cooldownMs });
      const { clock, grant, announce, acquiring } = await waiting({ ...all, acquire: () => lock.acquire() });
      clock.block(row.ageMs);
      // Only a confirmation finds this token.
      await grant(8);
      await announce(7, row);
      expect((await acquiring).fencingToken).toBe(row.token);
    },
  );

  test('that is repeated leaves the lease alone', async () => {
    const { handOff, announce, acquiring, holder } = await waiting();
    await handOff(7);
    const lease = await acquiring;
    await announce(7);
    expect(await holder()).toBe(lease.holderId);
  });

  test.each(['was served', 'was aborted'])('is released up to a minute after its waiter %s', async (how) => {
    const { holdfast, handOff, acquiring, abort, clock, idle, holder } = await waiting();
    // Another waiter keeps the subscription open.
    const taken = freshName();
    await server().command('SET', taken, OTHER, 'PX', TTL);
    holdfast
      .lock(taken)
      .acquire()
      .catch(() => {});
    await idle();
    if (how === 'was served') await handOff(7);
    else abort.abort();
    await acquiring.then((lease) => lease.release(), idle);
    clock.advance(59_000);
    await handOff(8);
    expect(await holder()).toBeNull();
  });

  /**
   * The process is subscribed, and its first request for another name has joined the queue without a reply.
   */
  async function requesting() {
    const subscribed = await waiting();
    const all = { ...subscribed, name: freshName() };
    const setHolder = (value = OTHER) => server().command('SET', all.name, value, 'PX', TTL);
    await setHolder();
    const request = all.wire.hold('acquire');
    const acquiring = all.holdfast.lock(all.name).acquire({ signal: all.abort.signal });
    await (await request).run();
    return { ...all, request: await request, acquiring, ...(await releaserFor({ ...all, setHolder })) };
  }

  test('that overtakes the reply to the first request is used without a poll', async () => {
    const { handOff, request, acquiring, wire } = await requesting();
    await handOff(7);
    void wire.hold('acquire');
    await request.reply();
    expect((await acquiring).fencingToken).toBe(7);
  });

  test('is released if its waiter gave up before its first reply', async () => {
    const { handOff, abort, acquiring, idle, name } = await requesting();
    abort.abort();
    await acquiring.catch(idle);
    await handOff(7);
    expect(await server().command('EXISTS', name)).toBe(0);
  });

  test('waits for the reply to a release of the same process, and ignores further messages meanwhile', async () => {
    const all = await setUp();
    const previous = await all.holdfast.lock(all.name).acquire();
    const lock = all.holdfast.lock(all.name);
    const { wire, handOff, announce, acquiring } = await waiting({
      ...all,
      acquire: () => lock.acquire({ within: [] }),
    });
    const order: string[] = [];
    const release = wire.hold('release');
    void wire.hold('acquire');
    const both = [previous.release(), acquiring].map((one, i) => one.then(() => order.push(`${i}`)));
    await handOff(7);
    await announce(6, { leaseMs: 0 });
    await (await release).reply();
    await Promise.all(both);
    expect([order, (await acquiring).fencingToken]).toEqual([['0', '1'], 7]);
  });
});

describe('an acquire that is aborted releases', () => {
  test.each(['before', 'after'])('what its request wins %s that', async (when) => {
    const { wire, acquire, abort, idle, holder } = await setUp();
    const [request, acquiring] = [wire.hold('acquire'), acquire()];
    await request;
    if (when === 'before') await (await request).run();
    abort.abort();
    await expect(acquiring).rejects.toThrow();
    await idle();
    if (when === 'after') await (await request).reply();
    await idle();
    expect(await holder()).toBeNull();
  });

  const ACQUIRE_SCRIPTS = {
    lock: 'acquire',
    semaphore: 'semaphoreAcquire',
    'read-write lock': 'readWriteAcquire',
  } as const;

  test.each(PRIMITIVES)(
    'a $kind that is handed to it after its request was queued late',
    async ({ kind, of }) => {
      const { holdfast, wire, name, abort, idle } = await setUp();
      const other = of((await controlled(server())).holdfast, name);
      const held = await other.acquire();
      const holding = wire.hold(ACQUIRE_SCRIPTS[kind as keyof typeof ACQUIRE_SCRIPTS]);
      const acquiring = of(holdfast, name).acquire({ signal: abort.signal });
      const request = await holding;
      abort.abort();
      await expect(acquiring).rejects.toThrow();
      await idle();
      // The undo has overtaken the request. The process is not subscribed, so the hand-off sends no message.
      expect(await request.run()).toContain('queued');
      await held.release();
      await request.reply();
      await idle();
      expect(await other.tryAcquire()).toBeDefined();
    },
  );

  test('a grant that was waiting for a local release, and does not return it as well', async () => {
    const all = await setUp();
    const previous = await all.holdfast.lock(all.name).acquire();
    const acquire = () => all.holdfast.lock(all.name).acquire({ within: [], signal: all.abort.signal });
    const { wire, idle, holder, handOff, acquiring } = await waiting({ ...all, acquire });
    const outcome = acquiring.catch(() => 'aborted');
    const [release, undo] = [wire.hold('release'), wire.hold('release')];
    void previous.release();
    await handOff(7);
    all.abort.abort();
    await (await release).reply();
    await idle();
    await (await undo).reply();
    expect([await outcome, await holder()]).toEqual(['aborted', null]);
  });

  test('a grant whose message was lost', async () => {
    const { grant, abort, acquiring, holder } = await waiting();
    await grant(7);
    abort.abort();
    await expect(acquiring).rejects.toThrow();
    expect(await holder()).toBeNull();
  });

  test.each(['an offer', 'a poll'])(
    'what it knows of from %s, even if the first release is lost',
    async (from) => {
      const all = await waiting(await setUp({ commandTimeoutMs: 1_000 }));
      const { wire, clock, idle, holder } = all;
      const poll = wire.hold('acquire');
      if (from === 'an offer') await all.handOff(7, { leaseMs: 0 });
      else {
        await Promise.all([all.grant(7), all.askToPoll()]);
        // The reply is too old to be used.
        clock.block(VALID);
        await (await poll).reply();
        await idle();
      }
      void wire.hold('release');
      all.abort.abort();
      for (const ms of [1_000, 100]) {
        await idle();
        expect(await holder()).not.toBeNull();
        clock.advance(ms);
      }
      await idle();
      expect(await holder()).toBeNull();
    },
  );
});
