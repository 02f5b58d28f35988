/** An outage in which the server keeps its data reorders nobody. */
import { describe, test } from 'vitest';
import { eventually, startProxy, startServer } from '../../../../testkit/src/index.ts';
import type { Holdfast } from '../../../src/index.ts';
import { KINDS, open } from '../support/instance.ts';
import { pass } from '../support/time.ts';

const PATIENT = { ttlMs: 600_000, waitMs: Infinity };
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);
const USABLES = [
  (one: Holdfast) => one.lock('lock'),
  (one: Holdfast) => one.semaphore('semaphore', { limit: 1 }),
  (one: Holdfast) => one.readWrite('table').write,
];

describe.concurrent.each(KINDS)('with %s', (kind) => {
  // Both clients have to be back within the server's grace of 4 s.
  test('a release after a restart does not skip a waiter that has yet to reconnect', {
    tags: ['nightly'],
  }, async ({ expect }) => {
    await using server = await startServer();
    await using proxy = await startProxy(server);
    await using early = await open(server.port, { kind, ...PATIENT });
    await using late = await open(proxy.port, { kind, ...PATIENT });
    for (const { holdfast } of [early, late]) holdfast.on('warning', () => {});
    const leases = await Promise.all(USABLES.map((of) => of(early.holdfast).acquire()));
    const orders = USABLES.map((): number[] => []);
    const calls: Promise<unknown>[] = [];
    const countWaiters = `local n = 0
      for _, key in ipairs(redis.call('keys', '*')) do
        for _, member in ipairs(redis.pcall('zrange', key, 0, -1)) do n = n + (member:find(' p ') and 1 or 0) end
      end
      return n`;
    for (const [i, { holdfast }] of [late, early, late, early].entries()) {
      calls.push(...USABLES.map((of, n) => of(holdfast).use(() => orders[n]?.push(i))));
      await eventually(async () => (await server.command('EVAL', countWaiters, 0)) === calls.length);
    }
    // The server reports its uptime in whole seconds.
    await pass(1_000);
    await server.command('SAVE');
    await proxy.refuse();
    await server.kill9();
    await server.start();
    await Promise.all(leases.map((lease) => lease.release()));
    await proxy.refuse(false);
    await Promise.all(calls);
    expect(orders).toEqual(USABLES.map(() => upTo(4)));
  });

  test('calls that one process makes during a restart run in their order', async ({ expect }) => {
    await using server = await startServer();
    await using one = await open(server.port, { kind, ...PATIENT, commandTimeoutMs: 3_000 });
    const lock = one.holdfast.on('warning', () => {}).lock('wallet');
    await lock.use(() => {});
    const noticed = new Promise((resolve) => (one.client as NodeJS.EventEmitter).on('reconnecting', resolve));
    await server.kill9();
    await noticed;
    const order: number[] = [];
    const calls: Promise<unknown>[] = [];
    // Longer than node-redis keeps a command by default.
    for (const i of upTo(24)) {
      calls.push(lock.use(() => order.push(i)));
      await pass(250);
    }
    await server.start();
    await Promise.all(calls);
    expect(order).toEqual(upTo(24));
  });
});
