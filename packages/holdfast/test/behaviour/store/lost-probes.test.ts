/** Calls share a probe of the server. One that never settles must not block the later calls. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import type { Client, Command } from '../../../src/clients/client.ts';
import type { Holdfast } from '../../../src/index.ts';
import { ClusterAccess } from '../../../src/store/redis/cluster-access.ts';
import { fresh } from '../../suites/backend.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { PATIENT } from '../../suites/timeouts.ts';
import { intercepted } from '../support/intercept.ts';

const server = sharedServer();
const isProbe = ({ keys }: Command) => keys[0]?.includes('holdfast:probe:') === true;

/** Returns a function that makes every probe so far overdue. */
function skippingClock(): () => void {
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  onTestFinished(() => spy.mockRestore());
  return () => {
    skippedMs += 1_000;
  };
}

/** An instance whose first probe is held back. */
function withLostProbe() {
  const one = intercepted(server.port, PATIENT);
  const lost: (() => void)[] = [];
  one.wire.forward = (command) =>
    isProbe(command) && lost.length < 2
      ? new Promise((resolve) => lost.push(() => resolve(one.wire.deliver(command))))
      : one.wire.deliver(command);
  return { ...one, lost, probes: () => one.wire.sent.filter(isProbe).length / 2 };
}

const CALLS = Object.entries<(holdfast: Holdfast) => Promise<unknown>>({
  transact: (holdfast) => holdfast.lock(fresh('a')).transact([['GET', 'x']], () => {}),
  guard: (holdfast) => holdfast.lock(fresh('a')).use((lease) => lease.guard([['GET', 'x']])),
  all: (holdfast) => holdfast.all([fresh('a'), fresh('b')]).use(() => {}),
  'a burst of acquires': (holdfast) =>
    Promise.all(Array.from({ length: 500 }, () => holdfast.lock(fresh('a')).acquire())),
});

test.each(CALLS)('%s replaces a lost shard probe, for the earlier callers too', async (_, call) => {
  const skip = skippingClock();
  await using one = withLostProbe();
  const first = call(one.holdfast);
  await eventually(() => one.probes() > 0);
  skip();
  await Promise.all([first, call(one.holdfast)]);
  expect(one.probes()).toBe(2);
});

test('an overdue probe that replies first serves all callers', async () => {
  const skip = skippingClock();
  await using one = withLostProbe();
  const transact = () => one.holdfast.lock(fresh('a')).transact([['GET', 'x']], () => 'done');
  const first = transact();
  await eventually(() => one.probes() === 1);
  skip();
  one.wire.forward = (command) => (isProbe(command) ? new Promise(() => {}) : one.wire.deliver(command));
  const second = transact();
  await eventually(() => one.probes() === 2);
  for (const deliver of one.lost) deliver();
  expect(await Promise.all([first, second])).toEqual(['done', 'done']);
  const deleted = one.wire.sent.filter((command) => isProbe(command) && command.name === 'DEL');
  expect(new Set(deleted.flatMap(({ keys }) => keys)).size, 'the probes share no key').toBe(128);
});

test('a refusal as one node of a Cluster ends although a probe was lost', async () => {
  const skip = skippingClock();
  await using one = intercepted(server.port);
  const access = new ClusterAccess(one.client as Client, String);
  await access.redirected('key');
  expect(access.needsClusterClient).toBe(true);
  one.wire.forward = () => new Promise(() => {});
  skip();
  access.recheck();
  one.wire.forward = one.wire.deliver;
  skip();
  access.recheck();
  await eventually(() => !access.needsClusterClient);
});
