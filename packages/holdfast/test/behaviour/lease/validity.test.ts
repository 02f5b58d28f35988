/** When a lease ends for its holder, to the millisecond, and what it sends until then. */
import { describe, expect, test, vi } from 'vitest';
import { aborted } from '../../../../testkit/src/index.ts';
import { type Holdfast, type HoldfastOptions, type Lease, LeaseLostError } from '../../../src/index.ts';
import { COOLDOWN_MS } from '../../suites/timeouts.ts';
import { controlled, serversForFile, stoppedClock, TTL, VALID } from '../support/controlled.ts';
import { recorded } from '../support/events.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();
const SHORT = 120_000;
const SHORT_VALID = 119_879;

async function setUp(options?: Partial<HoldfastOptions>) {
  const clock = stoppedClock();
  return { clock, name: freshName(), ...(await controlled(server(), options)) };
}

async function holding(lockOptions?: Parameters<Holdfast['lock']>[1], options?: Partial<HoldfastOptions>) {
  const all = await setUp(options);
  return { ...all, lease: await all.holdfast.lock(all.name, lockOptions).acquire() };
}

/** Unlike reading `aborted`, a listener does not make the lease check the clock. */
function listenTo({ signal }: Lease) {
  const listener = vi.fn();
  signal.addEventListener('abort', listener);
  return listener;
}

test.each([
  ['acquire', 'renew', (one: Holdfast, name: string) => one.lock(name)],
  ['semaphoreAcquire', 'semaphoreRenew', (one: Holdfast, name: string) => one.semaphore(name, { limit: 1 })],
  ['readWriteAcquire', 'readWriteRenew', (one: Holdfast, name: string) => one.readWrite(name).write],
] as const)('validity counts from before the request of %s and %s', async (acquire, renew, primitive) => {
  const { holdfast, wire, clock, name } = await setUp();
  const request = wire.hold(acquire);
  const acquiring = primitive(holdfast, name).acquire();
  await request;
  clock.block(100_000);
  await (await request).reply();
  const lease = await acquiring;
  expect(lease.remainingMs()).toBe(VALID - 100_000);

  const renewal = wire.hold(renew);
  const renewing = lease.renew();
  await renewal;
  clock.block(70_000);
  expect(lease.remainingMs()).toBe(VALID - 170_000);
  await (await renewal).reply();
  expect([await renewing, lease.remainingMs()]).toEqual(['renewed', VALID - 70_000]);
});

test('a part of all() counts its validity from before its request, too', async () => {
  const { holdfast, wire, clock, name } = await setUp();
  const request = wire.hold('semaphoreAcquire');
  const acquiring = holdfast.all([holdfast.semaphore(name, { limit: 1 }), freshName()]).acquire();
  await (await request).run();
  clock.block(100_000);
  await (await request).reply();
  const lease = await acquiring;
  expect([wire.sent('semaphoreRenew'), lease.remainingMs()]).toEqual([[], VALID - 100_000]);
  clock.block(VALID - 100_000);
  expect(lease.signal.reason).toMatchObject({ reason: 'expired' });
});

describe.each([
  ['a lock', (one: Holdfast, name: string) => one.lock(name)],
  ['a set', (one: Holdfast, name: string) => one.all([name, freshName()])],
] as const)('the signal of %s', (_, primitive) => {
  test.each([
    ['released', false],
    ['lost', true],
  ])('keeps its state after a release with the outcome %s', async (outcome, isAborted) => {
    const { holdfast, clock, name } = await setUp();
    const lease = await primitive(holdfast, name).acquire();
    const { signal } = lease;
    if (isAborted) await server().command('SET', name, 'another holder');
    expect([signal.aborted, await lease.release(), signal.aborted]).toEqual([false, outcome, isAborted]);
    clock.block(TTL);
    expect([signal.aborted, signal.reason instanceof LeaseLostError]).toEqual([isAborted, isAborted]);
  });
});

describe('after a blocked event loop', () => {
  const throws = (call: () => unknown) => {
    try {
      call();
      return false;
    } catch (error) {
      return error instanceof LeaseLostError;
    }
  };
  const BINDING: ProxyHandler<AbortSignal> = {
    get(target, key, receiver) {
      const value: unknown = Reflect.get(target, key, receiver);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  };
  const WRAPPING: ProxyHandler<AbortSignal> = {
    get(target, key, receiver) {
      const value: unknown = typeof key === 'string' ? Reflect.get(target, key, receiver) : undefined;
      return typeof value === 'function' ? async () => value.call(target) : value;
    },
  };
  const checks: Record<string, (lease: Lease, signal: AbortSignal) => boolean | Promise<boolean>> = {
    isHeld: (lease) => !lease.isHeld,
    lost: (lease) => lease.lost?.reason === 'expired',
    'signal.aborted': (_, signal) => signal.aborted,
    'signal.reason': (lease) => lease.signal.reason instanceof LeaseLostError,
    'signal.throwIfAborted()': (_, signal) => throws(() => signal.throwIfAborted()),
    'aborted of a Proxy': (_, signal) => new Proxy(signal, {}).aborted,
    'throwIfAborted() of a Proxy': (_, signal) => throws(() => new Proxy(signal, {}).throwIfAborted()),
    'aborted of a Proxy that binds methods': (_, signal) => new Proxy(signal, BINDING).aborted,
    'aborted of a Proxy that wraps methods and knows no symbols': (_, signal) =>
      new Proxy(signal, WRAPPING).aborted === true,
    'aborted of an object that inherits from the signal': (_, signal) => Object.create(signal).aborted,
    'aborted of an object that has copied the getter': (_, signal) =>
      Object.defineProperty({ aborted: false }, 'aborted', {
        ...Object.getOwnPropertyDescriptor(signal, 'aborted'),
      }).aborted,
    'aborted of a Proxy with another target': (_, signal) =>
      new Proxy({ aborted: false }, { get: (target, key) => Reflect.get(signal, key, target) }).aborted,
    'renew()': async (lease) => (await lease.renew()) === 'lost',
    'detach()': (lease) => throws(() => lease.detach()),
  };

  test.each(Object.entries(checks))(
    '%s reports the loss exactly when the validity ends',
    async (_, isOver) => {
      const { holdfast, clock, lease: older } = await holding();
      clock.block(1);
      const newer = await holdfast.lock(freshName()).acquire();
      const signals = [older.signal, newer.signal] as const;
      clock.block(VALID - 1);
      expect(await Promise.all([isOver(older, signals[0]), isOver(newer, signals[1])])).toEqual([
        true,
        false,
      ]);
    },
  );

  test('isHeld aborts the signal, and the loss is reported once', async () => {
    const { holdfast, clock, lease } = await holding();
    const [onAbort, losses] = [listenTo(lease), recorded(holdfast, 'lost')];
    clock.block(VALID);
    expect([lease.isHeld, onAbort.mock.calls.length]).toEqual([false, 1]);
    clock.advance(TTL);
    expect([lease.lost?.reason, losses.length]).toEqual(['expired', 1]);
  });

  test.each(['before', 'after'])(
    'a renewal that fails %s the end does not hide it from use()',
    async (when) => {
      const { holdfast, wire, clock, name } = await setUp();
      let outcome = '';
      const using = holdfast.lock(name).use(async (lease) => {
        clock.block(100_000);
        const [renewal, renewing] = [wire.hold('renew'), lease.renew()];
        if (when === 'after') clock.block(VALID - 100_000);
        (await renewal).fail('ERR refused');
        outcome = await renewing;
        if (when === 'before') clock.block(VALID - 100_000);
      });
      await expect(using).rejects.toThrow(LeaseLostError);
      expect(outcome).toBe(when === 'before' ? 'unknown' : 'lost');
    },
  );

  test('use() rejects if neither a renewal nor the release has confirmed the lease', async () => {
    const { holdfast, wire, clock, name } = await setUp();
    void wire.hold('renew');
    void wire.hold('release').then((call) => call.fail('ERR refused'));
    const using = holdfast.lock(name).use((lease) => {
      clock.block(100_000);
      void lease.renew();
      clock.block(VALID - 100_000);
    });
    await expect(using).rejects.toThrow(LeaseLostError);
  });

  test('a reply that is waiting to be read when the timer fires saves the lease', async () => {
    const { wire, clock, lease } = await holding({ renew: false });
    clock.advance(100_000);
    const [renewal, renewing] = [wire.hold('renew'), lease.renew()];
    await (await renewal).run();
    clock.advance(VALID - 100_001);
    await (await renewal).reply();
    expect(await renewing).toBe('renewed');
  });

  test('a signal that is first read then is aborted', async () => {
    const { clock, lease } = await holding();
    clock.block(VALID);
    expect(lease.signal.aborted).toBe(true);
  });

  test('use() rejects, although the server still has the lease', async () => {
    const { holdfast, clock, name } = await setUp();
    await expect(holdfast.lock(name).use(() => clock.block(VALID))).rejects.toThrow(LeaseLostError);
    expect(await server().command('PTTL', name)).toBeLessThanOrEqual(COOLDOWN_MS + 1);
  });

  test.each([
    [VALID - 1, 'renewed'],
    [VALID, 'lost'],
  ])('a renewal whose reply is read %i ms after its request is %s', async (ms, outcome) => {
    const { wire, clock, lease } = await holding();
    clock.block(100_000);
    const renewal = wire.hold('renew');
    const renewing = lease.renew();
    clock.block(ms);
    // The old validity is over, but that must not end a lease whose renewal may have succeeded.
    if (ms < VALID) expect(lease.isHeld).toBe(false);
    await (await renewal).reply();
    expect([await renewing, lease.remainingMs()]).toEqual([outcome, VALID - ms]);
  });

  test.each([false, true])('a release does not end the cooldown (renewal in flight: %s)', async (renews) => {
    const { wire, clock, lease, name } = await holding({ cooldownMs: TTL });
    if (renews) await Promise.race([wire.hold('renew'), lease.renew()]);
    clock.block(VALID);
    expect([await lease.release(), await server().command('EXISTS', name)]).toEqual(['expired', 1]);
  });
});

test.each([false, true])('the signal aborts just before the validity ends (renew: %s)', async (renew) => {
  const { wire, clock, idle, lease } = await holding({ renew });
  const onAbort = listenTo(lease);
  void wire.hold('renew');
  clock.advance(VALID - 10);
  await idle();
  expect(onAbort).not.toHaveBeenCalled();
  clock.advance(9);
  await idle();
  expect(onAbort).toHaveBeenCalledOnce();
});

test('maxHoldMs counts from before the request, and no renewal extends it', async () => {
  const { holdfast, wire, clock, name } = await setUp();
  const request = wire.hold('acquire');
  const acquiring = holdfast.lock(name, { maxHoldMs: 300_000 }).acquire();
  await request;
  clock.block(120_000);
  await (await request).reply();
  const lease = await acquiring;
  expect(lease.remainingMs()).toBe(180_000);
  expect([await lease.renew(), lease.remainingMs()]).toEqual(['renewed', 180_000]);
  // The server keeps the lease a little longer than its holder, but not for a whole ttl.
  expect(wire.sent('renew')).toEqual([[lease.holderId, `${200_000 + COOLDOWN_MS}`]]);
  clock.block(180_000);
  expect(lease.lost?.reason).toBe('max-hold');
});

describe('automatic renewal', () => {
  test.each([
    { renewEveryMs: undefined, ttlMs: TTL, dueMs: 200_000 },
    { renewEveryMs: 50_000, ttlMs: TTL, dueMs: 50_000 },
    { renewEveryMs: SHORT, ttlMs: SHORT, dueMs: 40_000 },
  ])('with renewEveryMs = $renewEveryMs is due $dueMs ms after a renewal for $ttlMs', async (row) => {
    const { wire, clock, idle, lease } = await holding({ renewEveryMs: row.renewEveryMs });
    const renewal = wire.hold('renew');
    const renewing = lease.renew(row.ttlMs);
    clock.advance(10_000);
    await (await renewal).reply();
    await renewing;
    clock.advance(row.dueMs - 10_001);
    await idle();
    expect(wire.sent('renew')).toHaveLength(1);
    clock.advance(1);
    await idle();
    expect(wire.sent('renew')).toHaveLength(2);
  });

  test.each(['release', 'detach', 'stopRenewing'] as const)('ends with %s()', async (method) => {
    const { wire, clock, idle, lease } = await holding();
    const onAbort = listenTo(lease);
    await lease[method]();
    // A manual renewal does not start it again.
    if (method === 'stopRenewing') await lease.renew();
    const before = wire.sent('renew').length;
    clock.advance(TTL);
    await idle();
    expect(wire.sent('renew')).toHaveLength(before);
    expect(onAbort).toHaveBeenCalledTimes(method === 'stopRenewing' ? 1 : 0);
  });

  test('that is already scheduled is cancelled by stopRenewing(), which keeps the lease', async () => {
    const { wire, clock, idle, lease } = await holding();
    lease.stopRenewing();
    clock.advance(TTL / 2);
    await idle();
    expect([wire.sent('renew'), lease.remainingMs()]).toEqual([[], VALID - TTL / 2]);
  });

  test('shortens a lease that the server keeps for too long', async () => {
    const { lease, name } = await holding();
    await server().command('PEXPIRE', name, 10 * TTL);
    await lease.renew();
    await lease.renew();
    expect(await server().command('PTTL', name)).toBeLessThanOrEqual(TTL + COOLDOWN_MS);
  });

  test('is retried within a twentieth of the ttl, and a failure extends nothing', async () => {
    const { wire, clock, idle, lease } = await holding({ ttlMs: 200 });
    const validMs = lease.remainingMs();
    clock.advance(60);
    for (let attempt = 1; attempt <= 4; attempt++) {
      void wire.hold('renew').then((call) => call.fail('ERR refused'));
      clock.advance(10);
      await idle();
      expect(wire.sent('renew')).toHaveLength(attempt);
    }
    expect(lease.remainingMs()).toBeCloseTo(validMs - 100);
  });
});

describe('a lower ttl', () => {
  test('counts from its request, since the reply may never come', async () => {
    const { wire, clock, idle, lease } = await holding({ renew: false });
    const onAbort = listenTo(lease);
    await Promise.race([wire.hold('renew'), lease.renew(SHORT)]);
    expect(lease.remainingMs()).toBe(SHORT_VALID);
    clock.advance(SHORT_VALID - 1);
    await idle();
    expect(onAbort).toHaveBeenCalledOnce();
  });

  test('is sent after the renewal in flight, and only that request may shorten the lease', async () => {
    const { wire, idle, lease } = await holding();
    const first = wire.hold('renew');
    const renewals = [lease.renew(), lease.renew(), lease.renew(SHORT)];
    await idle();
    expect(wire.sent('renew')).toHaveLength(1);
    await (await first).reply();
    await Promise.all(renewals);
    await lease.renew();
    const sent = wire.sent('renew').map((args) => args?.slice(1).join(' '));
    const [long, short] = [TTL + COOLDOWN_MS, SHORT + COOLDOWN_MS];
    expect(sent).toEqual([`${long}`, `${short} 1`, `${short}`]);
  });

  test.each([
    ['succeeded', VALID, 'renewed'],
    ['failed', SHORT_VALID, 'unknown'],
    ['may have been sent twice', SHORT_VALID, 'unknown'],
  ])('whose request %s lets a later renewal count for %i ms', async (how, validMs, outcome) => {
    const { wire, lease } = await holding({ renew: false });
    const shortening = wire.hold('renew');
    const renewing = lease.renew(SHORT);
    if (how === 'may have been sent twice') wire.reconnected();
    if (how === 'failed') (await shortening).fail('ERR refused');
    else await (await shortening).reply();
    await renewing;
    expect([await lease.renew(TTL), lease.remainingMs()]).toEqual([outcome, validMs]);
  });

  test('that waits for the renewal in flight is not sent after the release', async () => {
    const { wire, lease } = await holding();
    const first = wire.hold('renew');
    const renewals = Promise.all([lease.renew(), lease.renew(SHORT)]);
    await lease.release();
    await (await first).reply();
    expect([await renewals, wire.sent('renew').length]).toEqual([['lost', 'lost'], 1]);
  });

  test('of detach() is not undone by the retry of an earlier renewal', async () => {
    const { wire, clock, idle, lease, name } = await holding();
    const earlier = wire.hold('renew');
    void lease.renew();
    lease.detach({ ttlMs: SHORT });
    (await earlier).fail('connection reset');
    await idle();
    clock.advance(1_000);
    await idle();
    expect(await server().command('PTTL', name)).toBeLessThanOrEqual(SHORT);
  });
});

describe.each(['deleted', 'taken', 'given another type'])('a lock that was %s', (what) => {
  async function interfere(name: string) {
    await server().command('DEL', name);
    if (what !== 'deleted') await server().command(what === 'taken' ? 'SET' : 'LPUSH', name, 'other');
  }

  test('is lost at the next renewal', async () => {
    const { lease, name } = await holding();
    const onAbort = listenTo(lease);
    await interfere(name);
    expect([await lease.renew(), lease.lost?.reason, lease.remainingMs()]).toEqual(['lost', 'lost', 0]);
    expect(onAbort).toHaveBeenCalledOnce();
  });

  if (what === 'given another type') return;

  test('is lost as soon as guarded commands find it gone, and its release says so', async () => {
    const { lease, name } = await holding();
    await interfere(name);
    await expect(lease.guard([['INCR', freshName()]])).rejects.toThrow(LeaseLostError);
    expect([lease.signal.aborted, await lease.release()]).toEqual([true, lease.lost?.reason]);
  });

  test('makes use() reject if only the release finds that out', async () => {
    const { holdfast, name } = await setUp();
    await expect(holdfast.lock(name).use(() => interfere(name))).rejects.toMatchObject({ reason: 'lost' });
  });

  test('is lost after a reconnect even without renewals, and even if the first check fails', async () => {
    const { wire, clock, idle, lease, name } = await holding({ renew: false });
    await interfere(name);
    void wire.hold('renew').then((call) => call.fail('ERR refused'));
    wire.reconnected();
    for (const isHeld of [true, false]) {
      clock.advance(100);
      await idle();
      expect(lease.isHeld).toBe(isHeld);
    }
  });
});

test('the check after a reconnect neither ends nor extends a lease without renewals', async () => {
  const { wire, clock, idle, lease } = await holding({ renew: false });
  wire.reconnected();
  clock.advance(100);
  await idle();
  expect([wire.sent('renew'), lease.remainingMs()]).toEqual([[[lease.holderId, '1']], VALID - 100]);
});

test('the check after a reconnect does not report a released lease as lost', async () => {
  const { wire, clock, idle, lease } = await holding({ renew: false });
  const check = wire.hold('renew');
  wire.reconnected();
  clock.advance(100);
  await check;
  expect(await lease.release()).toBe('released');
  await (await check).reply();
  await idle();
  expect(lease.lost).toBeUndefined();
});

test('a new ttl applies to all parts of all(), or to none if one part cannot have it', async () => {
  const { holdfast, idle, name } = await setUp();
  const set = await holdfast.all([name, holdfast.semaphore(freshName(), { limit: 1 })]).acquire();
  const remaining = () => set.leases.map((lease) => lease.remainingMs());
  await expect(set.renew(1_000 * TTL)).rejects.toThrow(RangeError);
  await idle();
  expect(remaining()).toEqual([VALID, VALID]);
  expect([await set.renew(SHORT), remaining()]).toEqual(['renewed', [SHORT_VALID, SHORT_VALID]]);
});

describe('with localTurns', () => {
  async function twoTurns() {
    const all = await setUp({ localTurns: true });
    const lock = all.holdfast.lock(all.name);
    const [acquiring, second] = [lock.acquire(), lock.acquire()];
    const first = await acquiring;
    await all.idle();
    const stored = () => server().command('GET', all.name);
    return { ...all, lock, first, second, stored, shared: await stored() };
  }

  test('the next turn inherits the lease, even after a forced release of another token', async () => {
    const { lock, first, second, stored, shared } = await twoTurns();
    await lock.forceRelease(first.fencingToken - 1);
    await first.release();
    expect([(await second).isHeld, await stored()]).toEqual([true, shared]);
  });

  test('a lease whose confirmation fails is not passed on', async () => {
    const { wire, clock, first, second, stored, shared } = await twoTurns();
    const confirmation = wire.hold('turnsRenew');
    clock.block(100);
    const releasing = first.release();
    (await confirmation).fail('ERR refused');
    await releasing;
    const { holderId } = await second;
    expect(holderId).not.toBe(shared);
    expect(await stored()).toBe(holderId);
  });

  test('a lease that has vanished is not passed on after a stall between two turns', async () => {
    const { clock, name, first, second, stored } = await twoTurns();
    await server().command('DEL', name);
    await first.release();
    clock.block(100);
    const { holderId } = await second;
    expect(await stored()).toBe(holderId);
  });

  test('a grant is released if its only caller aborts just as it arrives', async () => {
    const { holdfast, wire, idle } = await setUp({ localTurns: true });
    const outcomes = new Set<string>();
    for (let microtasks = 0; !outcomes.has('released'); microtasks++) {
      const [name, caller, request] = [freshName(), new AbortController(), wire.hold('acquire')];
      const acquiring = holdfast.lock(name).acquire({ signal: caller.signal });
      const outcome = acquiring.then(
        (lease) => lease.release(),
        () => 'aborted',
      );
      await idle();
      await (await request).reply();
      for (let i = 0; i < microtasks; i++) await null;
      caller.abort();
      outcomes.add(await outcome);
      await idle();
      expect(await server().command('GET', name), `after ${microtasks} microtasks`).toBeNull();
    }
    expect(outcomes).toContain('aborted');
  });
});

test('a reentrant lock cannot be detached while another lease relies on it', async () => {
  const { holdfast, name, lease } = await holding({ reentrant: true });
  const nested = await holdfast.lock(name, { reentrant: true }).acquire({ within: lease });
  expect(() => lease.detach()).toThrow(TypeError);
  expect(nested.isHeld).toBe(true);
});

test('a lost lease makes the process write its info again, since the server may have lost that too', async () => {
  const { clock, idle, lease } = await holding();
  await idle();
  await server().command('FLUSHALL');
  clock.block(1_000);
  await lease.renew();
  await idle();
  expect(await server().command('KEYS', 'holdfast:process:*')).not.toEqual([]);
});

describe('the lock is released', () => {
  test.each(['the last lease', 'close()'])('by %s of a reentrant lock, and not before', async (by) => {
    const { holdfast, name, lease } = await holding({ reentrant: true, cooldownMs: 0 });
    const nested = () => holdfast.lock(name, { reentrant: true }).acquire({ within: lease });
    const [first, second] = [await nested(), await nested()];
    await first.release();
    await first.release();
    if (by === 'the last lease') await lease.release();
    expect(await server().command('GET', name)).toBe(lease.holderId);
    if (by === 'the last lease') await second.release();
    else await Promise.all([holdfast.close(), aborted(second.signal)]);
    expect(await server().command('GET', name)).toBeNull();
  });

  test('only after the guarded commands that came before', async () => {
    const { wire, idle, lease } = await holding();
    const call = wire.hold('guard');
    const both = Promise.all([lease.guard([['INCR', freshName()]]), lease.release()]);
    await idle();
    await (await call).reply();
    expect(await both).toEqual([[1], 'released']);
  });

  test('in the background if the first request is lost', async () => {
    const { wire, clock, idle, lease, name } = await holding({}, { commandTimeoutMs: 1_000 });
    await idle();
    void wire.hold('release');
    const releasing = lease.release();
    clock.advance(1_000);
    await expect(releasing).rejects.toThrow();
    clock.advance(100);
    await idle();
    expect(await server().command('EXISTS', name)).toBe(0);
  });
});

test('a lease that has run out before its renewal finds it gone counts as expired, not as deleted', async () => {
  const { lease, wire, clock, name } = await holding();
  clock.block(TTL / 2);
  const [sent, renewing] = [wire.hold('renew'), lease.renew()];
  const renewal = await sent;
  clock.block(TTL / 2);
  await server().command('DEL', name);
  await renewal.reply();
  expect([await renewing, lease.lost?.reason]).toEqual(['lost', 'expired']);
});
