/** A release during an outage: the lock must not stay held while its process is alive. */
import { beforeEach, expect, test } from 'vitest';
import { eventually, startProxy } from '../../../../testkit/src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { nextEvent, recorded } from '../support/events.ts';
import { ioredis } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName, isFree, isHeldBy } from '../support/server.ts';
import { describeUnconnected } from '../support/tiers.ts';

const TIMEOUT_MS = 200;

const server = sharedServer();
beforeEach(() => paceClock(server));

describeUnconnected(({ open }) => {
  test('a release without a reply is retried, in the background and by another call', async () => {
    await using proxy = await startProxy(server);
    await using holder = await open(proxy.port, { commandTimeoutMs: TIMEOUT_MS });
    const [first, second] = await Promise.all(
      [freshName(), freshName()].map((name) =>
        holder.holdfast.lock(name, { ttlMs: 60_000, renew: false }).acquire(),
      ),
    );
    if (!first || !second) throw new Error('no lease');
    await proxy.refuse();
    proxy.cut();
    const outcomes = await Promise.allSettled([first.release(), second.release()]);
    for (const one of outcomes) expect(one).toMatchObject({ reason: { name: 'ConnectionError' } });
    // As after a restart.
    await server.command('SCRIPT', 'FLUSH');
    const told = nextEvent(holder.holdfast, 'releasedLate');
    await proxy.refuse(false);
    await eventually(() => isFree(server, first.name), { withinMs: 10_000 });
    await eventually(() => second.release().then((outcome) => outcome === 'released'));
    expect(await isFree(server, second.name)).toBe(true);
    expect(await first.release()).toBe('released');
    expect(await told).toMatchObject({ outcome: 'released', lateMs: expect.any(Number) });
  });
});

test('a failed release warns in each outage', async () => {
  await using proxy = await startProxy(server);
  await using holder = ioredis(proxy.port, { commandTimeoutMs: TIMEOUT_MS });
  const warnings = recorded(holder.holdfast, 'warning');
  for (const name of [freshName(), freshName()]) {
    await holder.holdfast.lock(name).use(() => proxy.silence('both'));
    expect(warnings.at(-1)).toMatchObject({
      code: 'HOLDFAST_RELEASE_FAILED',
      message: expect.stringContaining(name),
    });
    proxy.heal();
    await eventually(() => isFree(server, name));
  }
  expect(warnings.length).toBe(2);
});

test('a release that timed out is retried without another call', async () => {
  await using proxy = await startProxy(server);
  await using holder = ioredis(proxy.port, { commandTimeoutMs: TIMEOUT_MS });
  const lease = await holder.holdfast.lock(freshName(), { ttlMs: 60_000 }).acquire();
  const late = recorded(holder.holdfast, 'releasedLate');
  proxy.silence('both');
  await expect(lease.release()).rejects.toThrow(/no reply/);
  proxy.heal();
  await eventually(() => late.length === 1);
});

test('close() retries failed releases once', async () => {
  await using proxy = await startProxy(server);
  await using holder = ioredis(proxy.port, { commandTimeoutMs: TIMEOUT_MS });
  const lease = await holder.holdfast.lock(freshName(), { ttlMs: 60_000 }).acquire();
  proxy.silence('both', 'drop');
  await expect(lease.release()).rejects.toThrow(/no reply/);
  expect(await isHeldBy(server, lease)).toBe(true);
  proxy.cut();
  proxy.heal();
  await holder.client.ping();
  await holder.holdfast.close();
  expect(await isFree(server, lease.name)).toBe(true);
});
