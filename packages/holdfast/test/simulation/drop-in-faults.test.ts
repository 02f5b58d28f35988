import { expect, it } from 'vitest';
import { close } from '../../src/close.ts';
import type { Internals } from '../../src/holdfast-locks.ts';
import { serversOf } from '../../src/integrations/drop-in/servers.ts';
import { Mutex, Semaphore } from '../../src/integrations/redis-semaphore/index.ts';
import { Redlock } from '../../src/integrations/redlock/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Connection, type Network } from './connection.ts';
import { sleep } from './distant.ts';
import { onFaultyServers } from './faulty-servers.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';
import { EPOCH_MS } from './world.ts';

it("allows for a copy of redlock's extension on a broken connection, and still sends the next one", () =>
  play(seed, async ({ time }, owner) => {
    const server = new ModelServer(() => EPOCH_MS + time.now);
    const heldUp: number[] = [];
    // With this number, what was in flight at a disconnect still arrives.
    const network = { time, server, random: () => 0.25, holdUpMs: () => heldUp.pop() ?? 0, log: () => {} };
    const clients = [new Connection(network, owner, true)];
    const first = await (await new Redlock(clients as never).acquire(['a'], 5_000)).extend(5_000);
    await sleep(500);

    heldUp.push(1_000);
    const lock = await (await first.extend(5_000)).extend(60_000);
    const promisedUntil = time.now + lock.expiration - Date.now();
    await sleep(2_000);
    const expiresAt = time.now + Number(server.call('PTTL', 'a'));
    expect(expiresAt).toBeLessThan(10_000);
    expect(promisedUntil).toBeLessThan(expiresAt);

    // The copy might never have come, so only the server can say that the lock has expired.
    lock.expiration = Date.now() - 1;
    await (await lock.extend(60_000)).release();
    await close((serversOf(clients).instance as Internals).context, 0);
  }));

it("does not let redlock's retry of an extension cut a later one", () =>
  onFaultyServers(1, async ({ servers: [server] }) => {
    const clients = [server.client];
    const lock = await new Redlock(clients as never, { retryDelay: 500 }).acquire(['a'], 60_000);
    server.error = 'ERR not now';
    const retried = lock.extend(5_000);
    await sleep(100);
    server.error = undefined;
    await Promise.all([lock.extend(60_000), retried]);
    expect(server.model.call('PTTL', 'a')).toBeGreaterThan(50_000);
    await close((serversOf(clients).instance as Internals).context, 0);
  }));

it(
  "reports an extension that a quorum cannot decide with redlock's error",
  { meta: { warnings: ['HOLDFAST_NODE_FAILING', 'HOLDFAST_RELEASE_FAILED'] } },
  () =>
    play(seed, async ({ time, networkRandom: random }, owner) => {
      const servers = [0, 1, 2].map(() => new ModelServer(() => EPOCH_MS + time.now));
      const clients = servers.map(
        (server) => new Connection({ time, server, random, log: () => {} }, owner, true),
      );
      const lock = await new Redlock(clients as never, { retryCount: 0 }).acquire(['a'], 600_000);
      await sleep(500);
      servers[0]?.call('DEL', 'a');
      clients[2]?.silence(300_000);
      await expect(lock.extend(600_000)).rejects.toMatchObject({
        name: 'ExecutionError',
        cause: { name: 'QuorumError' },
      });
      await close((serversOf(clients).instance as Internals).context, 0);
    }),
);

it('does not take up a mutex that has expired before the reply', () =>
  play(seed, async ({ time, networkRandom: random }, owner) => {
    const server = new ModelServer(() => EPOCH_MS + time.now);
    // Only the renewal asks for the shorter time.
    const serve: Network['serve'] = (run, { tail }) => {
      if (tail?.includes('300')) client.delayReplies(500);
      run();
    };
    const client = new Connection({ time, server, random, serve, log: () => {} }, owner, true);
    const options = { identifier: 'job', refreshInterval: 0 };
    await new Mutex(client, 'a', options).acquire();
    const heir = new Mutex(client, 'a', { ...options, acquiredExternally: true, lockTimeout: 300 });
    expect(await heir.tryAcquire()).toBe(false);
    await close((serversOf([client]).instance as Internals).context, 0);
  }));

it('does not acquire a mutex whose move to its identifier is confirmed just before the expiry', () =>
  play(seed, async ({ time }, owner) => {
    const server = new ModelServer(() => EPOCH_MS + time.now);
    let isMove = false;
    // Only the move has two keys. Its script is new to the server, so the EVAL is the attempt that runs.
    const serve: Network['serve'] = (run, { name, keys }) => {
      if (name === 'EVAL' && keys.length === 2) {
        isMove = true;
        client.delayReplies(998.5);
      }
      run();
    };
    const client = new Connection({ time, server, random: () => 0.25, serve, log: () => {} }, owner, true);
    const options = { identifier: 'job', lockTimeout: 1_000, acquireAttemptsLimit: 1, refreshInterval: 0 };
    const mutex = new Mutex(client, 'a', options);
    expect([await mutex.tryAcquire(), isMove]).toEqual([false, true]);
    await close((serversOf([client]).instance as Internals).context, 0);
  }));

// A slow server gets a request for a longer lease, which the next renewal cuts back to `lockTimeout`.
it.each(
  ['mutex', 'semaphore'].flatMap((kind) =>
    [600, 900, 1_500, 2_500].flatMap((slowMs) =>
      [1, 2, 3, 4, 5, 6, 7, 8, 9].map((slowReplies) => ({ kind, slowMs, slowReplies })),
    ),
  ),
)(
  'reports the loss of a $kind before it expires, after $slowReplies replies that took $slowMs ms',
  { meta: { warnings: ['HOLDFAST_TTL_TOO_SHORT'] } },
  ({ kind, slowMs, slowReplies }) =>
    play(seed, async ({ time }, owner) => {
      const server = new ModelServer(() => EPOCH_MS + time.now);
      let slowLeft = 0;
      const serve: Network['serve'] = (run) => {
        if (slowLeft-- > 0) client.delayReplies(slowMs);
        run();
      };
      const client = new Connection({ time, server, random: () => 0.25, serve, log: () => {} }, owner, true);
      let isLost = false;
      const options = { lockTimeout: 1_000, acquireTimeout: 60_000, onLockLost: () => (isLost = true) };
      const lock =
        kind === 'mutex' ? new Mutex(client, 'a', options) : new Semaphore(client, 'a', 1, options);
      const isOnServer = () => {
        if (kind === 'mutex') return server.call('EXISTS', 'mutex:a') === 1;
        const reply = server.call('ZRANGE', 'holdfast-semaphore:a', '0', '-1', 'WITHSCORES') as string[];
        const nowUs = (EPOCH_MS + time.now) * 1_000;
        return reply.some((member, i) => member.startsWith('hf1-') && Number(reply[i + 1]) > nowUs);
      };
      // This loads the scripts.
      await lock.acquire();
      await lock.release();
      await sleep(100);

      slowLeft = slowReplies;
      await lock.acquire();
      client.delayReplies(20_000);
      expect(isOnServer()).toBe(true);
      while (isOnServer()) await sleep(5);
      expect({ isAcquired: lock.isAcquired, isLost }).toEqual({ isAcquired: false, isLost: true });
      await close((serversOf([client]).instance as Internals).context, 0);
    }),
);

it.each(Array.from({ length: 24 }, (_, i) => i + 1))(
  "aborts the signal of redlock's using before the lock expires, after %i slow replies",
  { meta: { warnings: ['HOLDFAST_TTL_TOO_SHORT'] } },
  (slowReplies) =>
    play(seed, async ({ time }, owner) => {
      const server = new ModelServer(() => EPOCH_MS + time.now);
      let slowLeft = 0;
      const serve: Network['serve'] = (run) => {
        if (slowLeft-- > 0) client.delayReplies(2_500);
        run();
      };
      const client = new Connection({ time, server, random: () => 0.25, serve, log: () => {} }, owner, true);
      const redlock = new Redlock([client] as never);
      // This loads the scripts.
      await redlock.using(['a'], 1_000, async () => {});
      await sleep(100);

      slowLeft = slowReplies;
      let wasWarned: boolean | undefined;
      const routine = async (signal: AbortSignal) => {
        client.delayReplies(20_000);
        while (server.call('EXISTS', 'a') === 1) await sleep(5);
        wasWarned = signal.aborted;
      };
      await expect(redlock.using(['a'], 1_000, routine)).rejects.toThrow();
      expect(wasWarned).toBe(true);
      await close((serversOf([client]).instance as Internals).context, 0);
    }),
);

it.each([250, 300])('keeps a permit with a lockTimeout of 1 s over round trips of %i ms', (roundTripMs) =>
  play(seed, async ({ time }, owner) => {
    const server = new ModelServer(() => EPOCH_MS + time.now);
    let oneWayMs = 0.1;
    const network = { time, server, random: () => 0.25, delayMs: () => oneWayMs, log: () => {} };
    const client = new Connection(network, owner, true);
    const semaphore = new Semaphore(client, 'a', 1, { lockTimeout: 1_000, onLockLost() {} });
    // This loads the scripts, including that of a renewal.
    await semaphore.acquire();
    await sleep(1_000);
    await semaphore.release();
    await sleep(100);

    oneWayMs = roundTripMs / 2;
    await semaphore.acquire();
    await sleep(4_000);
    expect(semaphore.isAcquired).toBe(true);
    await semaphore.release();
    await close((serversOf([client]).instance as Internals).context, 0);
  }),
);

it.each(
  [undefined, 'job'].flatMap((identifier) =>
    [100, 400, 600, 900, 1_500, 2_500].map((roundTripMs) => ({ identifier, roundTripMs })),
  ),
)(
  'has redis-semaphore count a permit for as long as it is trusted: $roundTripMs ms, identifier $identifier',
  { meta: { warnings: ['HOLDFAST_TTL_TOO_SHORT'] } },
  ({ identifier, roundTripMs }) =>
    play(seed, async ({ time }, owner) => {
      const server = new ModelServer(() => EPOCH_MS + time.now);
      let oneWayMs = 0.1;
      const network = { time, server, random: () => 0.25, delayMs: () => oneWayMs, log: () => {} };
      const client = new Connection(network, owner, true);
      const options = { lockTimeout: 1_000, acquireTimeout: 60_000, refreshInterval: 0 };
      const semaphore = new Semaphore(client, 'a', 1, identifier ? { ...options, identifier } : options);
      const isCounted = () => {
        const [, renewedAt] = server.call('ZRANGE', 'semaphore:a', '0', '-1', 'WITHSCORES') as string[];
        return Number(renewedAt) > Date.now() - 1_000;
      };
      // This loads the scripts.
      await semaphore.acquire();
      await semaphore.release();
      await sleep(100);

      oneWayMs = roundTripMs / 2;
      await semaphore.acquire();
      expect(isCounted()).toBe(true);
      while (isCounted()) await sleep(5);
      expect(semaphore.isAcquired).toBe(false);

      // The permit does not block redis-semaphore for much longer than its lease lasts.
      const leases = server.call('ZRANGE', 'holdfast-semaphore:a', '0', '-1', 'WITHSCORES') as string[];
      const endsAt = Math.max(0, ...leases.filter((_, i) => i % 2 === 1).map(Number)) / 1_000;
      expect(EPOCH_MS + time.now - endsAt).toBeLessThan(2 * roundTripMs);
      await close((serversOf([client]).instance as Internals).context, 0);
    }),
);

it("records a permit with an infinite lockTimeout in redis-semaphore's key", () =>
  play(seed, async ({ time, networkRandom: random }, owner) => {
    const server = new ModelServer(() => EPOCH_MS + time.now);
    const client = new Connection({ time, server, random, log: () => {} }, owner, true);
    const semaphore = new Semaphore(client, 'a', 1, { lockTimeout: Infinity });
    await semaphore.acquire();
    expect(server.call('ZCARD', 'semaphore:a')).toBe(1);
    await semaphore.release();
    await close((serversOf([client]).instance as Internals).context, 0);
  }));
