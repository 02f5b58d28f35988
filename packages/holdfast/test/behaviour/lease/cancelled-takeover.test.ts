import { describe, expect, test } from 'vitest';
import { Holdfast } from '../../../src/index.ts';
import { controlled, serversForFile, TTL } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile(3);

describe.each([
  ['one server', () => server()],
  ['a quorum', () => [0, 1, 2].map((i) => server(i))],
])('on %s', (_, servers) => {
  async function owned() {
    const [owner, replica] = await Promise.all([controlled(servers()), controlled(servers())]);
    const lock = owner.holdfast.lock(freshName());
    (await lock.acquire({ identifier: 'ann' })).detach();
    await owner.idle();
    return { lock, ...replica, leftMs: () => server().command('PTTL', lock.name) };
  }

  test.each(['signal', 'drain', 'close', 'error'])(
    'a takeover that ends by %s neither frees nor shortens the hold of its owner',
    async (how) => {
      const { lock, holdfast, wires, idle, leftMs } = await owned();
      const abort = new AbortController();
      const sent = Promise.all(wires.map((wire) => wire.hold('adopt')));
      const options = { identifier: 'ann', ttlMs: TTL / 10, signal: abort.signal };
      const ended = Promise.allSettled([holdfast.lock(lock.name).tryAcquire(options)]);
      const calls = await sent;
      for (const call of calls) await call.run();
      if (how === 'signal') abort.abort();
      else if (how === 'error') for (const call of calls) call.fail('ERR a proxy has failed');
      else void holdfast.close({ drainMs: how === 'drain' ? TTL : 0 });
      for (const call of calls) await call.reply();
      expect(await ended).toMatchObject([{ status: 'rejected' }]);
      await idle();
      expect(await leftMs()).toBeGreaterThan(TTL / 2);
      expect(await lock.tryAcquire({ identifier: 'bob' })).toBeUndefined();
      expect(await lock.tryAcquire({ identifier: 'ann' })).toBeDefined();
    },
  );

  test('a takeover without renewal ends after its own ttl', async () => {
    const { lock, holdfast, idle, leftMs } = await owned();
    await holdfast.lock(lock.name).acquire({ identifier: 'ann', ttlMs: TTL / 10, renew: false });
    await idle();
    expect(await leftMs()).toBeLessThanOrEqual(TTL / 10);
  });
});

describe('a takeover over a quorum', () => {
  const nodes = () => [0, 1, 2].map((i) => server(i));

  async function owned() {
    const owner = await controlled(nodes());
    const lock = owner.holdfast.lock(freshName());
    (await lock.acquire({ identifier: 'ann' })).detach();
    await owner.idle();
    return { lock, ...owner };
  }

  test('lets a minority expire although its owner retries, since it could block the lock forever', async () => {
    const { lock, idle } = await owned();
    await server(1).command('DEL', lock.name);
    await server(2).command('SET', lock.name, 'somebody', 'PX', String(TTL));
    for (const ttlMs of [TTL, 10 * TTL]) {
      expect(await lock.tryAcquire({ identifier: 'ann', ttlMs })).toBeUndefined();
      await idle();
    }
    const leftMs = await server(0).command('PTTL', lock.name);
    expect(leftMs).toBeGreaterThan(TTL / 2);
    expect(leftMs).toBeLessThanOrEqual(TTL);
  });

  test('neither extends nor frees the lease if a node that fails may complete the majority', async () => {
    const { lock, wires, idle } = await owned();
    await server(1).command('DEL', lock.name);
    const sent = wires[2]?.hold('adopt');
    const abort = new AbortController();
    const options = { identifier: 'ann', ttlMs: 10 * TTL, signal: abort.signal };
    const ended = Promise.allSettled([lock.tryAcquire(options)]);
    const failing = await sent;
    await idle();
    failing?.fail('ERR a proxy has failed');
    abort.abort();
    expect(await ended).toMatchObject([{ status: 'rejected' }]);
    await idle();
    const leftMs = await server(0).command('PTTL', lock.name);
    expect(leftMs).toBeGreaterThan(TTL / 2);
    expect(leftMs).toBeLessThan(2 * TTL);
    expect(await lock.tryAcquire({ identifier: 'bob' })).toBeUndefined();
    expect(await lock.tryAcquire({ identifier: 'ann' })).toBeDefined();
  });

  test('does not shorten the lease of a later takeover when it fails', async () => {
    const [{ lock, wires, idle }, replica] = await Promise.all([owned(), controlled(nodes())]);
    const sent = Promise.all([wires[1]?.hold('adopt'), wires[2]?.hold('adopt')]);
    const abort = new AbortController();
    const ended = Promise.allSettled([lock.tryAcquire({ identifier: 'ann', signal: abort.signal })]);
    const failing = await sent;
    await idle();
    await replica.holdfast.lock(lock.name).acquire({ identifier: 'ann', ttlMs: 10 * TTL });
    await replica.idle();
    for (const call of failing) call?.fail('ERR a proxy has failed');
    abort.abort();
    expect(await ended).toMatchObject([{ status: 'rejected' }]);
    await idle();
    expect(await server(0).command('PTTL', lock.name)).toBeGreaterThan(5 * TTL);
  });

  test('succeeds although another one of the same owner follows at once', async () => {
    const [{ lock, wires }, replica] = await Promise.all([owned(), controlled(nodes())]);
    const sent = Promise.all(wires.map((wire) => wire.hold('adopt')));
    const first = lock.tryAcquire({ identifier: 'ann' });
    const calls = await sent;
    for (const call of calls) await call.run();
    expect(await replica.holdfast.lock(lock.name).tryAcquire({ identifier: 'ann' })).toBeDefined();
    for (const call of calls) await call.reply();
    expect(await first).toBeDefined();
  });
});

test.each(['Redis', 'memory'])('in %s, the second renewal shortens a takeover to its ttl', async (store) => {
  await using holdfast = store === 'memory' ? Holdfast.inMemory() : (await controlled(server())).holdfast;
  const lock = holdfast.lock(freshName());
  await lock.acquire({ identifier: 'ann', ttlMs: TTL });
  const lease = await lock.acquire({ identifier: 'ann', ttlMs: TTL / 10 });
  await lease.renew();
  await lease.renew();
  expect(await holdfast.inspect(lock.name)).toMatchObject({
    remainingMs: expect.toSatisfy((ms: number) => ms <= TTL / 10),
  });
});
