/** `waitMs: Infinity`, `maxOutageMs`, and a `waitMs` below one round trip. */
import { mkdirSync, rmdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  eventually,
  type RedisProcess,
  startProxy,
  startReplica,
  startServer,
  startServers,
} from '../../../../testkit/src/index.ts';
import {
  type AcquireOptions,
  AcquireTimeoutError,
  ClosedError,
  ConnectionError,
  Holdfast,
  QuorumError,
  WrongTypeError,
} from '../../../src/index.ts';
import { scripts } from '../../../src/lua/generated.ts';
import { ioredis, nodeRedis, open } from '../support/instance.ts';
import { intercepted } from '../support/intercept.ts';
import { paceClock } from '../support/paced-clock.ts';
import { pass } from '../support/time.ts';

/** Each takes another path through the acquire. */
const CALLS = [
  (h: Holdfast, o: AcquireOptions) => h.lock('plain').use(() => 'done', o),
  (h: Holdfast, o: AcquireOptions) => h.lock('turns', { localTurns: true }).use(() => 'done', o),
  (h: Holdfast, o: AcquireOptions) => h.lock('named').use(() => 'done', { ...o, identifier: 'job' }),
  (h: Holdfast, o: AcquireOptions) => h.semaphore('permits', { limit: 2 }).use(() => 'done', o),
  (h: Holdfast, o: AcquireOptions) => h.readWrite('rw').write.use(() => 'done', o),
  (h: Holdfast, o: AcquireOptions) => h.all(['a', 'b']).use(() => 'done', o),
];
const FOREVER = { waitMs: Infinity };

const stillTrying = (holdfast: Holdfast) =>
  new Promise<string>((resolve) => {
    holdfast.on('warning', ({ code, message }) => code === 'HOLDFAST_STILL_TRYING' && resolve(message));
  });
const queued = (holdfast: Holdfast, name: string, length: number) =>
  eventually(async () => (await holdfast.inspect(name)).queueLength === length);

/** Each resolves with a function that ends the fault. */
const FAULTS = {
  async OOM(server: RedisProcess) {
    await server.command('CONFIG', 'SET', 'maxmemory', 1);
    return () => server.command('CONFIG', 'SET', 'maxmemory', 0);
  },
  async MISCONF(server: RedisProcess) {
    await server.command('CONFIG', 'SET', 'save', '3600 1');
    mkdirSync(`${server.dir}/dump.rdb`);
    await server.command('BGSAVE');
    await eventually(async () => /rdb_last_bgsave_status:err/.test(String(await server.command('INFO'))));
    return () => {
      rmdirSync(`${server.dir}/dump.rdb`);
      return server.command('SAVE');
    };
  },
  async ECONNREFUSED(server: RedisProcess) {
    await server.kill9();
    return () => server.start();
  },
};

it('outlasts a silence of several command timeouts, in the first call of every kind', async () => {
  await using server = await startServer();
  const instances = await Promise.all(CALLS.map(() => open(server.port, { commandTimeoutMs: 200 })));
  await server.command('CLIENT', 'PAUSE', 1_000);
  const calls = instances.map(({ holdfast }, i) => CALLS[i]?.(holdfast, { waitMs: 60_000 }).catch(String));
  expect(await Promise.all(calls)).toEqual(CALLS.map(() => 'done'));
  await Promise.all(instances.map((one) => one[Symbol.asyncDispose]()));
});

describe.concurrent('waitMs: Infinity', () => {
  it.each(Object.entries(FAULTS))('survives %s with a warning, in every kind of call', async (_, strike) => {
    await using server = await startServer();
    const heal = await strike(server);
    const instances = CALLS.map((_, i) => (i % 2 ? ioredis : nodeRedis)(server.port));
    const warnings = instances.map(({ holdfast }) => stillTrying(holdfast));
    const results = Promise.all(instances.map(({ holdfast }, i) => CALLS[i]?.(holdfast, FOREVER)));
    await Promise.race([results, Promise.all(warnings)]);
    await heal();
    expect(await results).toEqual(CALLS.map(() => 'done'));
    await Promise.all(instances.map((one) => one[Symbol.asyncDispose]()));
  });

  it('keeps its place during MISCONF, while a finite wait fails', async () => {
    await using server = await startServer();
    await using one = await open(server.port, { ttlMs: 600_000 });
    const lock = one.holdfast.lock('job');
    const held = await lock.acquire();
    const warning = stillTrying(one.holdfast);
    const order: number[] = [];
    const waits = [];
    for (const n of [1, 2]) {
      waits.push(lock.use(() => order.push(n), FOREVER));
      await queued(one.holdfast, 'job', n);
    }
    const heal = await FAULTS.MISCONF(server);
    expect(await warning).toContain('MISCONF');
    await expect(lock.acquire()).rejects.toMatchObject({ reply: 'MISCONF' });
    await heal();
    await held.release();
    await Promise.all(waits);
    expect(order).toEqual([1, 2]);
  });

  it('warns if the key contains a foreign value that never expires', async () => {
    await using server = await startServer();
    await using one = await open(server.port);
    await server.command('SET', 'user:7', 'cached');
    const result = one.holdfast.lock('user:7').use(() => 'done', FOREVER);
    expect(await stillTrying(one.holdfast)).toContain('has no expiry');
    await server.command('DEL', 'user:7');
    expect(await result).toBe('done');
  });

  it('starts all() over if an earlier part is lost', async () => {
    await using holdfast = Holdfast.inMemory();
    const held = await holdfast.lock('b').acquire();
    const all = holdfast.all(['a', 'b'], { renewEveryMs: 10 }).use(() => 'done', FOREVER);
    await queued(holdfast, 'b', 1);
    const lost = new Promise((resolve) => holdfast.on('lost', resolve));
    await holdfast.lock('a').forceRelease();
    await lost;
    await held.release();
    expect(await all).toBe('done');
  });

  it('waits for a missing replica', { tags: ['extended'] }, async () => {
    await using server = await startServer();
    await using one = await open(server.port, { minReplicas: 1 });
    const result = one.holdfast.lock('job').use(() => 'done', FOREVER);
    expect(await stillTrying(one.holdfast)).toContain('minReplicas');
    await using _replica = await startReplica(server);
    expect(await result).toBe('done');
  });

  it('ends with a permanent error, its signal or close()', async () => {
    await using server = await startServer();
    await using one = await open(server.port);
    await server.command('HSET', 'hash', 'a', 1);
    await expect(one.holdfast.lock('hash').acquire(FOREVER)).rejects.toThrow(WrongTypeError);
    await FAULTS.OOM(server);
    const abort = new AbortController();
    const start = (signal?: AbortSignal) =>
      Promise.all(CALLS.map((call) => call(one.holdfast, { ...FOREVER, signal }).catch((error) => error)));
    const [aborted, closed] = [start(abort.signal), start()];
    await stillTrying(one.holdfast);
    abort.abort('enough');
    expect(await aborted).toEqual(CALLS.map(() => 'enough'));
    await one.holdfast.close();
    expect(await closed).toEqual(CALLS.map(() => expect.any(ClosedError)));
  });
});

/** Without `maxOutageMs`, a wait with these would outlast the test. */
const LONG_TIMEOUTS = { waitMs: 600_000, ttlMs: 600_000, commandTimeoutMs: 600_000 };

describe.concurrent('maxOutageMs', () => {
  it.each([600_000, Infinity])(
    'ends every kind of call on a silent server, with waitMs %d',
    async (waitMs) => {
      await using server = await startServer();
      await using one = await open(server.port, LONG_TIMEOUTS);
      one.holdfast.on('warning', () => {});
      server.stop();
      const calls = [...CALLS, ...CALLS].map((call) => call(one.holdfast, { waitMs, maxOutageMs: 100 }));
      const errors = await Promise.all(calls.map((call) => call.catch((error) => error)));
      server.cont();
      expect(errors).toEqual(calls.map(() => expect.any(ConnectionError)));
    },
  );

  it.each([false, true])(
    'ends waiters that do not poll, and spares the others (localTurns: %s)',
    async (localTurns) => {
      await using server = await startServer();
      await using one = await open(server.port, LONG_TIMEOUTS);
      const held = await one.holdfast.lock('job').acquire();
      const lock = one.holdfast.lock('job', { localTurns });
      const patient = lock.use(() => 'done');
      await queued(one.holdfast, 'job', 1);
      const others = Array.from({ length: 100 }, () =>
        lock.acquire({ maxOutageMs: 1_500 }).catch((error) => error),
      );
      await queued(one.holdfast, 'job', 101);
      server.stop();
      const errors = await Promise.all(others);
      server.cont();
      expect(errors).toEqual(others.map(() => expect.any(ConnectionError)));
      await held.release();
      expect(await patient).toBe('done');
    },
  );

  it('does not limit the wait for a holder', async () => {
    await using holdfast = Holdfast.inMemory({ maxOutageMs: 20 });
    await holdfast.lock('job').acquire();
    await expect(holdfast.lock('job').acquire({ waitMs: 300 })).rejects.toThrow(AcquireTimeoutError);
  });
});

it('maxOutageMs reports a lost majority as a QuorumError', async () => {
  const servers = await startServers(3, {});
  // The request's timeout names the cause, and is due only 25 ms before the end of the outage.
  paceClock(...servers.slice(0, 1));
  const nodes = servers.map(({ port }) => ioredis(port));
  const holdfast = new Holdfast(
    nodes.map(({ client }) => client),
    { prefix: false, ...LONG_TIMEOUTS },
  );
  await holdfast.lock('job').use(() => {});
  for (const server of servers.slice(1)) server.stop();
  const error = await holdfast
    .lock('job')
    .acquire({ maxOutageMs: 200 })
    .catch((error) => error);
  for (const server of servers) server.cont();
  await holdfast.close();
  for (const one of [...nodes, ...servers]) await one[Symbol.asyncDispose]();
  expect(error).toBeInstanceOf(QuorumError);
});

it('says when waitMs was shorter than one round trip', async () => {
  await using server = await startServer();
  await using proxy = await startProxy(server);
  await using one = await open(proxy.port);
  proxy.silence('down');
  const errors = await Promise.all(
    CALLS.map((call) => call(one.holdfast, { waitMs: 100 }).catch((error) => error)),
  );
  proxy.heal();
  for (const error of errors) {
    expect(error).toBeInstanceOf(ConnectionError);
    expect(error.message).toContain('waitMs (100 ms) was shorter than one round trip');
  }
});

it('names ttlMs if every grant has expired in transit', async () => {
  await using server = await startServer();
  await using proxy = await startProxy(server);
  await using one = await open(proxy.port);
  proxy.delay({ downMs: 150 });
  const acquiring = one.holdfast.lock('job', { ttlMs: 100 }).acquire({ waitMs: 500 });
  await expect(acquiring).rejects.toThrow(/raise ttlMs|ttlMs \(100 ms\) or waitMs/);
});

it('never rejects tryAcquire for contention, even if it is turned away before the server falls silent', async () => {
  await using server = await startServer();
  paceClock(server);
  await using one = intercepted(server.port, { commandTimeoutMs: 1_000 });
  const lock = one.holdfast.lock('job', { ttlMs: 600_000 });
  await lock.acquire();
  let resume = () => {};
  one.wire.forward = async (command) => {
    const reply = await one.wire.deliver(command);
    await pass(300); // a slow link
    resume = one.wire.pause();
    return reply;
  };
  const error = await lock.tryAcquire({ identifier: 'worker' }).catch((error) => error);
  resume();
  expect(error).toBeInstanceOf(ConnectionError);
});

it('reports an outage during a takeover by identifier as an outage, not as contention', async () => {
  await using own = await startServer();
  await using other = await open(own.port);
  await using one = intercepted(own.port, { commandTimeoutMs: 30_000 });
  await other.holdfast.lock('job').acquire();
  let resume = () => {};
  one.wire.forward = (command) => {
    if (command.head?.[0] !== scripts.adopt.sha) return one.wire.deliver(command);
    resume = one.wire.pause();
    return one.wire.forward(command);
  };
  const call = one.holdfast.lock('job').acquire({ identifier: 'me', waitMs: 60_000, maxOutageMs: 1_000 });
  await expect(call.finally(() => resume())).rejects.toMatchObject({ name: 'ConnectionError' });
});
