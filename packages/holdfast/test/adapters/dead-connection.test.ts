/** A NAT that forgets a connection drops its packets without closing it. New connections work. */
import { describe, test } from 'vitest';
import { eventually, startProxy } from '../../../testkit/src/index.ts';
import { nextEvent, recorded } from '../behaviour/support/events.ts';
import { open } from '../behaviour/support/instance.ts';
import { fresh } from '../suites/backend.ts';
import { sharedServer } from '../suites/backends.ts';
import type { ClientName } from '../suites/clients.ts';
import { tierOf } from '../suites/tiers.ts';

const server = sharedServer();
const LONG_TIMEOUTS = { waitMs: 45_000 };
const EXTENDED = { tags: ['extended'] };

interface Reconnectable {
  readonly stream: { destroy(): void };
  destroy(): void;
  connect(): Promise<unknown>;
}

const resetStream = (client: Reconnectable) => client.stream.destroy();
function reconnect(client: Reconnectable): Promise<unknown> {
  client.destroy();
  return client.connect();
}

const CASES: readonly [ClientName, object, RegExp, (client: Reconnectable) => unknown][] = [
  ['ioredis 5', {}, /: set the option `socketTimeout`/, resetStream],
  ['ioredis 6', { commandTimeout: 1_500 }, /: set the option `socketTimeout`/, resetStream],
  ['iovalkey', {}, /: set the option `socketTimeout`/, resetStream],
  ['node-redis 3', {}, /stream\.destroy/, resetStream],
  ['node-redis 5', {}, /`pingInterval`.*`destroy\(\)` and `connect\(\)`/, reconnect],
  ['node-redis 6', {}, /`pingInterval`.*`destroy\(\)` and `connect\(\)`/, reconnect],
];

describe.concurrent('a silently dropped connection', () => {
  for (const [kind, client, remedy, replace] of CASES)
    test(`${kind}: the warning names the remedy`, tierOf(kind), async ({ expect }) => {
      await using proxy = await startProxy(await server());
      await using one = await open(proxy.port, { kind, client, ...LONG_TIMEOUTS });
      const lock = one.holdfast.lock(fresh('dead'));
      await lock.use(() => {});
      const warning = nextEvent(one.holdfast, 'warning');
      proxy.silence('both', 'drop');
      await expect(one.holdfast.lock(fresh('lost')).acquire({ waitMs: 100 })).rejects.toThrow();
      expect(await warning).toEqual({
        code: 'HOLDFAST_DEAD_CONNECTION',
        message: expect.stringMatching(remedy),
      });
      proxy.heal();
      await replace(one.client as Reconnectable);
      expect(await lock.use(() => 'held')).toBe('held');
    });

  for (const kind of ['ioredis 5', 'ioredis 6', 'iovalkey'] as const)
    test(`${kind}: socketTimeout replaces it, without a warning`, EXTENDED, async ({ expect }) => {
      await using proxy = await startProxy(await server());
      await using one = await open(proxy.port, { kind, client: { socketTimeout: 3_500 }, ...LONG_TIMEOUTS });
      const warnings = recorded(one.holdfast, 'warning');
      const lease = await one.holdfast.lock(fresh('cured')).acquire({ ttlMs: 600_000 });
      const { accepted } = proxy.stats;
      proxy.silence('both', 'drop');
      await expect(one.holdfast.lock(fresh('lost')).acquire({ waitMs: 100 })).rejects.toThrow();
      await eventually(() => proxy.stats.accepted > accepted, { what: 'the client reconnects' });
      // The proxy has swallowed the new connection's handshake, too.
      proxy.cut();
      proxy.heal();
      await eventually(async () => (await lease.renew()) === 'renewed');
      expect(warnings).toEqual([]);
    });

  test('a client that knows it is disconnected causes no warning', EXTENDED, async ({ expect }) => {
    await using proxy = await startProxy(await server());
    await using one = await open(proxy.port, { commandTimeoutMs: 300 });
    await proxy.refuse();
    proxy.cut();
    const warnings = recorded(one.holdfast, 'warning');
    await expect(one.holdfast.lock(fresh('down')).acquire({ waitMs: 3_000 })).rejects.toThrow();
    expect(warnings).toEqual([]);
  });
});
