import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { COOLDOWN_MS } from '../../suites/timeouts.ts';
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

  test.each(['refuses', 'fails'])(
    'writes nothing without a majority if a node %s, since retries could keep a minority forever',
    async (how) => {
      const { lock, wires, idle } = await owned();
      const value = await server(0).command('GET', lock.name);
      await server(1).command('DEL', lock.name);
      if (how === 'refuses') await server(2).command('SET', lock.name, 'somebody', 'PX', String(TTL));
      else {
        await server(2).command('ACL', 'SETUSER', 'default', '-eval', '-evalsha');
        onTestFinished(async () => void (await server(2).command('ACL', 'SETUSER', 'default', '+@all')));
      }
      const abort = new AbortController();
      const options = { identifier: 'ann', ttlMs: 10 * TTL, signal: abort.signal };
      const attempt = lock.tryAcquire(options).catch(() => undefined);
      if (how === 'fails') {
        // The call retries for as long as the node fails.
        await eventually(() => (['readText', 'adopt'] as const).some((name) => wires[0]?.sent(name)[1]));
        abort.abort();
      }
      expect(await attempt).toBeUndefined();
      await idle();
      expect(await server(0).command('GET', lock.name)).toBe(value);
      expect(await server(0).command('PTTL', lock.name)).toBeLessThanOrEqual(TTL);
    },
  );

  test('leaves the lock with its owner if a node of a bare majority fails halfway', async () => {
    const { lock, wires, idle } = await owned();
    await server(1).command('DEL', lock.name);
    const sent = wires[2]?.hold('adopt');
    const abort = new AbortController();
    const ended = Promise.allSettled([lock.tryAcquire({ identifier: 'ann', signal: abort.signal })]);
    (await sent)?.fail('ERR a proxy has failed');
    abort.abort();
    expect(await ended).toMatchObject([{ status: 'rejected' }]);
    await idle();
    expect(await lock.tryAcquire({ identifier: 'bob' })).toBeUndefined();
    expect(await lock.tryAcquire({ identifier: 'ann' })).toBeDefined();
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
    remainingMs: expect.toSatisfy((ms: number) => ms <= TTL / 10 + COOLDOWN_MS),
  });
});
