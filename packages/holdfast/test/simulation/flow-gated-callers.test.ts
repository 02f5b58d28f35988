/** What becomes of a caller that flow control gates. */
import { describe, expect, it } from 'vitest';
import type { Client, Command, Holdfast, HoldfastEvents } from '../../src/index.ts';
import { Mutex } from '../../src/integrations/redis-semaphore/index.ts';
import { Congestion, type Job, outcomeOf } from './congestion.ts';
import type { Connection } from './connection.ts';
import { sleep } from './distant.ts';
import {
  abortsAfter,
  commandsFor,
  distinct,
  fallBehind,
  inStall,
  intercepted,
  locks,
  nothing,
  warningsOf,
} from './flow.ts';
import { isPing } from './limited-server.ts';

describe('a gated caller', () => {
  for (const [nodes, error] of [
    [1, 'ConnectionError'],
    [3, 'QuorumError'],
  ] as const)
    it(`gives up on time with a ${error}, and sends nothing`, () =>
      inStall(
        5_000,
        async (holdfast, world) => {
          const lock = holdfast.lock('gated');
          const calledAt = performance.now();
          const calls = [
            lock.use(nothing, { waitMs: 500 }),
            lock.use(nothing, { waitMs: Infinity, maxOutageMs: 700 }),
            lock.tryUse(nothing),
            lock.use(nothing, { signal: abortsAfter(900) }),
            holdfast.semaphore('gated permits', { limit: 2 }).use(nothing, { waitMs: 1_100 }),
            lock.use(nothing, { waitMs: 1 }),
          ];
          const ends = calls.map(async (call) => [
            await outcomeOf(call),
            Math.round(performance.now() - calledAt),
          ]);
          expect(await Promise.all(ends)).toEqual([
            [error, 500],
            [error, 700],
            [error, 3_000],
            ['AbortError', 900],
            [error, 1_100],
            [error, 50],
          ]);
          await sleep(5_000);
          expect(commandsFor(world, 'gated')).toEqual([]);
        },
        nodes,
      ));

  it('of singleFlight does not even read', () =>
    inStall(2_000, async (holdfast, world) => {
      expect(await outcomeOf(holdfast.singleFlight('gated', nothing, { waitMs: 500 }))).toBe(
        'ConnectionError',
      );
      await sleep(3_000);
      expect(commandsFor(world, 'gated')).toEqual([]);
    }));

  it.for([false, true])('keeps its order, with localTurns: %s', (localTurns) =>
    inStall(2_000, async (holdfast, world) => {
      const order: number[] = [];
      world.roundTripMs = 20;
      const calls = await world.offer(30, 3_000, (_, i) =>
        holdfast.lock('chat', { localTurns }).use(() => order.push(i)),
      );
      expect(await distinct(calls)).toEqual(['done']);
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    }),
  );

  it('does not overtake sets of locks whose first request was sent before', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      const order: number[] = [];
      await world.limitTo(500, (name) => holdfast.all([name, `${name}:b`]).use(nothing));
      world.roundTripMs = 20;
      world.stall(2_200);
      await Promise.all(
        await world.offer(30, 2_150, (name, i) =>
          holdfast.all(['chat', name]).use(() => order.push(i), { ttlMs: 60_000 }),
        ),
      );
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    }));

  it('of all() is gated only for its first part', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      await world.limitTo(50, locks(holdfast));
      await fallBehind(world, locks(holdfast), 3_000);
      const set = holdfast.all(['a', 'b', 'c', holdfast.semaphore('api', { limit: 5 })]);
      const call = outcomeOf(set.use(nothing));
      world.burst(400, locks(holdfast, { waitMs: 60_000 }));
      expect(await call).toBe('done');
    }));

  it('of singleFlight shares a run that has ended meanwhile, but not one that had expired or was forgotten', () =>
    Congestion.play(async (world) => {
      const [client] = world.clients() as [Connection];
      const [busy, idle] = [await world.open({}, [client]), await world.open()];
      client.silence(3_000);
      await world.offer(30, 2_000, locks(busy));
      await idle.singleFlight('expired', () => 'theirs');
      await idle.singleFlight('kept', () => 'theirs', { keepMs: 60_000 });
      await idle.singleFlight('forgotten', () => 'theirs', { keepMs: 60_000 });
      await idle.forget('forgotten');
      const call = (name: string) => busy.singleFlight(name, () => 'own');
      const calls = ['expired', 'forgotten', 'kept', 'shared'].map(call);
      await idle.singleFlight('shared', () => sleep(100).then(() => 'theirs'));
      expect(await Promise.all([...calls, call('shared')])).toEqual([
        'own',
        'own',
        'theirs',
        'theirs',
        'own',
      ]);
    }));

  it('of singleFlight gets no result that a forget in the same stall has ended', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      await holdfast.singleFlight('page', () => 'old', { keepMs: 60_000 });
      await holdfast.forget('warm');
      await fallBehind(world, locks(holdfast), 1_000);
      const forgotten = holdfast.forget('page');
      expect(await holdfast.singleFlight('page', () => 'new')).toBe('new');
      await forgotten;
    }));

  it('of singleFlight shares a final failure that has come meanwhile', () =>
    Congestion.play(async (world) => {
      const [client] = world.clients() as [Connection];
      const busy = await world.open({}, [client]);
      const others = [await world.open(), await world.open()];
      client.silence(4_000);
      await world.offer(30, 2_000, locks(busy));
      const call = busy.singleFlight('page', () => 'own');
      const fail = () => sleep(100).then(() => Promise.reject(new Error('origin is down')));
      await Promise.allSettled(others.map((other) => other.singleFlight('page', fail)));
      await expect(call).rejects.toThrow('origin is down');
    }));

  it.for([1, 40])('succeeds with 1 ms to spare beyond the reply, at a round trip of %i ms', (roundTripMs) =>
    Congestion.play(async (world) => {
      world.roundTripMs = roundTripMs;
      const holdfast = await world.open();
      await fallBehind(world, locks(holdfast), 1_000);
      world.stall(1_000);
      const job = locks(holdfast, { waitMs: Math.ceil(1_001 + roundTripMs / 2) });
      expect(await distinct(world.burst(50, job))).toEqual(['done']);
    }),
  );

  it('with a signal is not passed over once it has outlived the signal of another', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      const order: string[] = [];
      const call = (name: string, options = {}) => holdfast.lock(name).use(() => order.push(name), options);
      await world.limitTo(30, locks(holdfast));
      await fallBehind(world, locks(holdfast), 1_000);
      world.burst(60, (name) => call(name));
      void outcomeOf(call('aborted', { signal: abortsAfter(100) }));
      await Promise.all([
        call('first', { signal: new AbortController().signal }),
        ...world.burst(100, (name) => call(name, { waitMs: 30_000 })),
      ]);
      expect(order.indexOf('first')).toBe(60);
    }));

  it('shows the outage to a waiter for its name, as its request would have', () =>
    Congestion.play(async (world) => {
      let commands = 0;
      const client = intercepted(world.clients()[0], (_, send) => send().finally(() => commands++));
      const [holdfast, other] = [await world.open({}, [client]), await world.open()];
      await other.lock('busy').acquire({ ttlMs: 600_000 });
      // A waiter far back in the queue polls rarely.
      world.burst(20, () => other.lock('busy').acquire({ waitMs: Infinity }));
      await sleep(100);
      const waiter = outcomeOf(holdfast.lock('busy').use(nothing, { waitMs: Infinity, maxOutageMs: 2_000 }));
      await sleep(30_000);
      // The stall begins just after a poll, and is noticed before the next.
      for (commands = 0; commands === 0;) await sleep(5);
      world.stall(10_000);
      await world.offer(200, 1_580, locks(holdfast));
      void outcomeOf(holdfast.lock('busy').use(nothing));
      // It gives its request 25 ms to time out first, and its withdrawal 50 ms.
      expect(await Promise.race([waiter, sleep(2_080)])).toBe('ConnectionError');
    }));

  const api = (holdfast: Holdfast) => holdfast.semaphore('api', { limit: 1_000 });
  const SHORT: Record<string, (holdfast: Holdfast, name: string) => Promise<unknown>> = {
    'a short wait': (holdfast, name) => holdfast.lock(name).use(nothing, { waitMs: 700 }),
    'a short deadline in its signal': (holdfast, name) =>
      holdfast.lock(name).use(nothing, { signal: abortsAfter(700) }),
    // Its grant also waits for their releases, so it needs one more round trip.
    'patient callers before it': (holdfast) => api(holdfast).use(nothing, { waitMs: 1_000 }),
    'several requests to make': (holdfast, name) => holdfast.singleFlight(name, nothing, { waitMs: 1_200 }),
  };

  it.for(Object.entries(SHORT))('with %s goes as soon as a distant server is back', ([, call]) =>
    Congestion.play(async (world) => {
      world.roundTripMs = 300;
      const holdfast = await world.open();
      await holdfast.singleFlight('warm', () => api(holdfast).use(nothing));
      // The gated callers need more than one group.
      world.stall(12_000);
      await world.offer(30, 12_000, () => api(holdfast).use(nothing, { waitMs: 30_000 }));
      expect(await distinct(await world.offer(20, 500, (name) => call(holdfast, name)))).toEqual(['done']);
    }),
  );

  it('costs at most two pings a second if the client times out by itself', () =>
    Congestion.play(async (world) => {
      const [client] = world.clients() as [Client];
      const timeOut = () => sleep(250).then(() => Promise.reject(new Error('timed out')));
      const send = (command: Command) => Promise.race([client.send(command), timeOut()]);
      await fallBehind(
        world,
        locks(await world.open({}, [Object.create(client, { send: { value: send } })])),
        9_000,
      );
      await sleep(2_000);
      world.sent.length = 0;
      await sleep(6_000);
      expect(world.sent.filter(isPing).length).toBeLessThanOrEqual(2 * 6);
    }));

  it('has its time counted in the waited event', () =>
    inStall(2_000, async (holdfast) => {
      const waits: HoldfastEvents['waited'][] = [];
      holdfast.on('waited', (event) => event.name === 'gated' && waits.push(event));
      await holdfast.lock('gated').use(nothing);
      expect(waits).toEqual([{ name: 'gated', outcome: 'acquired', waitedMs: expect.closeTo(2_000, -2.5) }]);
    }));

  it('is cancelled by close(), after which the pings stop', () =>
    inStall(30_000, async (holdfast, world) => {
      const call = outcomeOf(holdfast.lock('gated').use(nothing, { waitMs: Infinity }));
      const before = world.sent.filter(isPing).length;
      await holdfast.close();
      expect(await call).toBe('ClosedError');
      await sleep(20_000);
      expect(world.sent.filter(isPing)).toHaveLength(before);
    }));

  it('learns that the client has been closed', () =>
    Congestion.play(async (world) => {
      const clients = world.clients();
      const holdfast = await world.open({}, clients);
      await fallBehind(world, locks(holdfast), 30_000);
      const call = outcomeOf(holdfast.lock('gated').use(nothing, { waitMs: Infinity }));
      Object.assign(clients[0] as Client, { state: 'closed' });
      world.rejection = new Error('Connection is closed.');
      expect(await Promise.race([call, sleep(2_000)])).toBe('ClosedError');
    }));

  it("gets the client's reason, and goes soon after a client without an offline queue is back", () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      world.rejection = new Error('The client is offline');
      await world.offer(30, 2_000, locks(holdfast));
      await expect(holdfast.lock('gated').acquire({ waitMs: 500 })).rejects.toThrow('The client is offline');
      expect(commandsFor(world, 'gated')).toEqual([]);
      world.rejection = undefined;
      expect(await outcomeOf(holdfast.lock('gated').use(nothing, { waitMs: 150 }))).toBe('done');
    }));

  it('warns if its wait is infinite, and costs at most two pings a second', () =>
    inStall(20_000, async (holdfast, world) => {
      await holdfast.lock('gated').use(nothing, { waitMs: Infinity });
      expect(warningsOf(world, 'HOLDFAST_STILL_TRYING')).toHaveLength(1);
      expect(world.sent.filter(isPing).length).toBeLessThan(2 * 20);
    }));

  it('does not blame the server for a blocked event loop', () =>
    inStall(300, async (holdfast, world) => {
      world.roundTripMs = 100;
      const call = outcomeOf(holdfast.lock('gated').use(nothing, { waitMs: 1_500 }));
      world.block(2_000);
      expect(await call).toBe('done');
    }));

  it('does not run a scheduled job once its minHoldMs has passed', () =>
    inStall(300, async (holdfast, world) => {
      const call = outcomeOf(holdfast.lock('gated', { minHoldMs: 3_500 }).tryUse(nothing));
      world.block(4_000);
      expect(await call).toBe('ConnectionError');
      expect(commandsFor(world, 'gated')).toEqual([]);
    }));

  it('is told that the lock is busy if others wait for it on a server that replies', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      const busy = holdfast.lock('busy');
      await world.limitTo(30, locks(holdfast));
      await busy.acquire();
      void outcomeOf(busy.acquire({ waitMs: 60_000 }));
      await world.offer(90, 5_000, locks(holdfast));
      expect(await outcomeOf(busy.acquire({ waitMs: 2_000 }))).toBe('AcquireTimeoutError');
    }));

  it('with an infinite wait is not passed over because the signal of another has aborted', () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      const order: number[] = [];
      const { signal } = new AbortController();
      const job: Job = (name, i) =>
        holdfast.lock(name).use(() => order.push(i), { signal, waitMs: Infinity });
      await world.limitTo(30, job);
      const first = await world.offer(60, 6_000, job);
      void outcomeOf(holdfast.lock('other').use(nothing, { signal: abortsAfter(2_500), waitMs: Infinity }));
      expect(await distinct([...first, ...(await world.offer(20, 15_000, job))])).toEqual(['done']);
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    }));
});

describe('the caller of a drop-in', { meta: { warnings: ['HOLDFAST_SERVER_BEHIND'] } }, () => {
  async function stalled(world: Congestion, fields = {}) {
    const client = Object.assign(world.clients()[0] as Client, fields);
    const acquire = (name: string, signal?: AbortSignal) =>
      new Mutex(client as never, name, { refreshInterval: 0, acquireTimeout: 1_000 }).acquire(signal);
    await acquire('warm');
    await fallBehind(world, (name) => acquire(name), 4_000);
    return Object.assign(acquire, { client });
  }

  it('is gated beyond its timeout, as the original waits for its client, unless its signal aborts', () =>
    Congestion.play(async (world) => {
      const acquire = await stalled(world);
      const call = outcomeOf(acquire('gated'));
      expect(await outcomeOf(acquire('gated too', abortsAfter(2_000)))).toBe('AbortError');
      expect(commandsFor(world, 'gated')).toEqual([]);
      expect(await call).toBe('done');
    }));

  it('queues in order for the rest of its wait', () =>
    Congestion.play(async (world) => {
      const { client } = await stalled(world);
      const order: number[] = [];
      const calls = world.burst(10, async (_, i) => {
        const mutex = new Mutex(client as never, 'busy', { acquireTimeout: 6_000, retryInterval: 5_000 });
        await mutex.acquire();
        order.push(i);
        await sleep(50);
        await mutex.release();
      });
      expect(await distinct(calls)).toEqual(['done']);
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    }));

  it('is not gated if the client has a command timeout', () =>
    Congestion.play(async (world) => {
      const call = (await stalled(world, { options: { commandTimeout: 60_000 } }))('sent');
      await sleep(1);
      expect(commandsFor(world, 'sent')).toHaveLength(1);
      await call;
    }));

  it('is left to the client once that has lost its connection', () =>
    Congestion.play(async (world) => {
      let isDown = false;
      const call = (await stalled(world, { isDisconnected: () => isDown }))('sent');
      isDown = true;
      await sleep(1_010);
      expect(commandsFor(world, 'sent')).not.toEqual([]);
      await call;
    }));
});
