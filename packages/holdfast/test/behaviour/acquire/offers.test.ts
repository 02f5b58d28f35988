/** What a hand-off gives to a waiter, and what a silent waiter costs the queue. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { eventually, type RedisProcess, startProxy, startServers } from '../../../../testkit/src/index.ts';
import { isWaitedIn } from '../../suites/listening.ts';
import { instanceOf } from '../support/instance.ts';
import { PRIMITIVES } from '../support/primitives.ts';
import { freshName, queueKey } from '../support/server.ts';

let all: RedisProcess[];
beforeAll(async () => {
  all = await startServers(3, {});
});
afterAll(() => Promise.all(all.map((server) => server.shutdown())));

function connect(nodes: readonly { port: number }[]) {
  const client = nodes.map(({ port }) => new Redis({ host: '127.0.0.1', port }).on('error', () => {}));
  const end = () => client.map((one) => one.disconnect());
  return instanceOf({ client, end }, { ttlMs: 600_000, waitMs: 600_000 });
}

const CASES = [1, 3]
  .flatMap((nodes) => PRIMITIVES.map((primitive) => ({ ...primitive, nodes })))
  .filter(({ kind, nodes }) => nodes === 1 || kind !== 'read-write lock');

describe.concurrent.each(CASES)('a $kind on $nodes server(s)', ({ of, serverMs, queue, nodes }) => {
  const servers = () => all.slice(0, nodes);
  const queued = (name: string, count: number) =>
    eventually(async () => {
      const each = servers().map((server) => isWaitedIn(server, `holdfast:{${name}}:${queue}:`, count));
      return (await Promise.all(each)).filter(Boolean).length > nodes / 2;
    });

  test.for([{ ttlMs: 30_000 }, { ttlMs: 600_000 }, { ttlMs: 600_000, renew: false }])(
    'starts a waiter on its full ttl: %o',
    async (options, { expect }) => {
      await using a = connect(servers());
      await using b = connect(servers());
      const name = freshName();
      const held = await of(a.holdfast, name).acquire();
      const waiting = of(b.holdfast, name).use(
        async (lease) => [lease.remainingMs(), await serverMs(a.holdfast, name)],
        options,
      );
      await queued(name, 1);
      await held.release();
      for (const ms of await waiting) expect(ms).toBeGreaterThan(options.ttlMs * 0.8);
    },
  );

  test('skips all waiters of a silent process after one offer, and restores their places', async ({
    expect,
  }) => {
    // One second for each would exceed the test's timeout.
    const count = 70;
    const proxies = await Promise.all(servers().map((server) => startProxy(server)));
    await using _ = {
      [Symbol.asyncDispose]: async () => void (await Promise.all(proxies.map((one) => one.shutdown()))),
    };
    await using healthy = connect(servers());
    await using silent = connect(proxies);
    const name = freshName();
    const order: (number | 'newcomer')[] = [];
    const held = await of(healthy.holdfast, name).acquire();
    const call = (i: number) => of(silent.holdfast, name).use(() => order.push(i));
    // One caller goes ahead: a burst from a process that is still connecting may not reach every queue.
    const calls = [call(0)];
    for (const server of servers())
      await eventually(() => isWaitedIn(server, `holdfast:{${name}}:${queue}:`, 1));
    for (let i = 1; i < count; i++) calls.push(call(i));
    await queued(name, count);
    for (const proxy of proxies) proxy.silence('both');
    await held.release();
    const next = await of(healthy.holdfast, name).acquire();

    calls.push(of(healthy.holdfast, name).use(() => order.push('newcomer')));
    await queued(name, 1);
    for (const proxy of proxies) proxy.heal();
    await queued(name, count + 1);
    await next.release();
    await Promise.all(calls);
    expect(order).toHaveLength(count + 1);
    // Over a quorum, the order is best effort.
    if (nodes === 1) expect(order.at(-1)).toBe('newcomer');
  });
});

describe.concurrent.each([700, 1_800])('at a round trip of %i ms', (roundTripMs) => {
  test('a waiter is not starved by a nearby process', { tags: ['extended'] }, async ({ expect }) => {
    await using proxy = await startProxy(all[0] as RedisProcess);
    await using far = connect([proxy]);
    await using near = connect(all.slice(0, 1));
    const name = freshName();
    let held = await near.holdfast.lock(name).acquire();
    let token = 0;
    const served = far.holdfast.lock(name).use((lease) => {
      token = lease.fencingToken;
    });
    const queued = () => eventually(() => isWaitedIn(all[0] as RedisProcess, queueKey(name), 1));
    await queued();
    proxy.delay({ upMs: roundTripMs / 2, downMs: roundTripMs / 2 });
    while (token === 0) {
      await queued();
      await held.release();
      held = await near.holdfast.lock(name).acquire();
    }
    await served;
    expect(held.fencingToken).toBeGreaterThan(token);
  });

  test('every waiter gets to run', { tags: ['extended'] }, async ({ expect }) => {
    await using proxy = await startProxy(all[0] as RedisProcess);
    await using a = connect([proxy]);
    await using b = connect([proxy]);
    const name = freshName();
    await Promise.all([a, b].map(({ holdfast }) => holdfast.lock(name).use(() => {})));
    proxy.delay({ upMs: roundTripMs / 2, downMs: roundTripMs / 2 });
    const calls = [a, b, a, b].map(({ holdfast }) => holdfast.lock(name).use((lease) => lease.remainingMs()));
    for (const ms of await Promise.all(calls)) expect(ms).toBeGreaterThan(500_000);
  });
});
