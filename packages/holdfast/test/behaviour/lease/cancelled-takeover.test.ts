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
  const leftMs = (name: string) => Promise.all(nodes().map((node) => node.command('PTTL', name)));

  async function owned() {
    const { holdfast, idle } = await controlled(nodes());
    const lock = holdfast.lock(freshName());
    (await lock.acquire({ identifier: 'ann', ttlMs: TTL / 10 })).detach();
    await idle();
    await server(1).command('DEL', lock.name);
    return { lock, idle };
  }

  test('does not extend a lease on a minority, which could then block the lock forever', async () => {
    const { lock, idle } = await owned();
    await server(2).command('SET', lock.name, 'somebody', 'PX', String(TTL));
    expect(await lock.tryAcquire({ identifier: 'ann' })).toBeUndefined();
    await idle();
    expect((await leftMs(lock.name))[0]).toBeLessThanOrEqual(TTL / 10);
  });

  test('extends a lease on a majority, and restores it on the other nodes', async () => {
    const { lock, idle } = await owned();
    await lock.acquire({ identifier: 'ann' });
    await idle();
    for (const ms of await leftMs(lock.name)) expect(ms).toBeGreaterThan(TTL / 2);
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
