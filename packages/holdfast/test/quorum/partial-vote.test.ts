/** A failed attempt has some slots of a semaphore until it is retracted, which must not stall the queue. */
import { expect, test, vi } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Lease } from '../../src/index.ts';
import { controlled, serversForFile, stoppedClock } from '../behaviour/support/controlled.ts';
import { freshName } from './support/nodes.ts';

const server = serversForFile(3);
const nodes = () => [0, 1, 2].map(server);
const channels = () =>
  Promise.all(nodes().map(async (node) => (await node.command('PUBSUB', 'CHANNELS')) as string[]));

/** All permits but one are held. The clock is stopped, so only a message can make a waiter poll. */
async function setUp(limit = 3) {
  stoppedClock();
  const { holdfast, idle } = await controlled(nodes());
  const name = freshName();
  const held: Lease[] = [];
  while (held.length < limit) held.push(await holdfast.semaphore(name, { limit }).acquire());
  await held.shift()?.release();
  await idle();
  return {
    name,
    async release(count: number): Promise<void> {
      for (const lease of held.splice(0, count)) await lease.release();
      await idle();
    },
  };
}

/** A process that wants three permits. It has waited before, because subscribing causes a poll. */
async function caller(name: string, limit = 3) {
  const { holdfast, wire, wires, idle } = await controlled(nodes());
  const semaphore = holdfast.semaphore(name, { limit });
  const known = (await channels()).flat();
  const leave = new AbortController();
  const first = semaphore.acquire({ permits: 3, signal: leave.signal });
  await eventually(async () => (await channels()).every((all) => all.some((one) => !known.includes(one))));
  await idle();
  leave.abort();
  await expect(first).rejects.toThrow();
  await idle();

  /** Gets the votes for the free slots, and holds back their retraction. */
  return async function attempt() {
    const retracting = wires.map((one) => one.hold('slotsRelease'));
    const lease: Promise<Lease> = semaphore.acquire({ permits: 3 });
    lease.catch(() => {});
    const retractions = await Promise.all(retracting);
    await idle();
    const votes = wire.sent('slotsVote').length;
    return {
      lease,
      polls: () => wire.sent('slotsVote').length - votes,
      async retract(): Promise<void> {
        await Promise.all(retractions.map((call) => call.reply()));
        await idle();
      },
    };
  };
}

test('a waiter that a release has skipped gets the permits once it has retracted its attempt', async () => {
  const { name, release } = await setUp();
  const attempt = await caller(name);
  const waiter = await attempt();
  await release(2);
  await waiter.retract();
  expect(await waiter.lease).toMatchObject({ permits: 3 });
});

test('a waiter gets the permits once a later caller has retracted its attempt', async () => {
  const { name, release } = await setUp();
  const [attempt, laterAttempt] = [await caller(name), await caller(name)];
  const waiter = await attempt();
  await release(2);
  const later = await laterAttempt();
  await waiter.retract();
  expect(waiter.polls()).toBe(0);
  await later.retract();
  expect(await (await waiter.lease).release()).toBe('released');
  expect(await later.lease).toMatchObject({ permits: 3 });
});

test('the first waiter gets the permits if it is the last to retract its attempt', async () => {
  // A ticket dates from the caller's last reading of the nodes' clocks, so `waiter` is ahead of `later`.
  const { name, release } = await setUp();
  const [attempt, laterAttempt] = [await caller(name), await caller(name)];
  const later = await laterAttempt();
  await release(2);
  const waiter = await attempt();
  await later.retract();
  await waiter.retract();
  expect(await (await waiter.lease).release()).toBe('released');
  expect(await later.lease).toMatchObject({ permits: 3 });
});

test.each([0, 1])('a waiter does not poll if its request does not fit after %i releases', async (count) => {
  const { name, release } = await setUp();
  const attempt = await caller(name);
  const waiter = await attempt();
  await release(count);
  await waiter.retract();
  expect(waiter.polls()).toBe(0);
  await release(2 - count);
  expect(await waiter.lease).toMatchObject({ permits: 3 });
});

test('a skipped waiter does not poll while a holder is left, whose release serves it', async () => {
  // Every attempt proposes the lowest slots.
  using _random = vi.spyOn(Math, 'random').mockReturnValue(0);
  const { name, release } = await setUp(4);
  const attempt = await caller(name, 4);
  const waiter = await attempt();
  await release(2);
  await waiter.retract();
  expect(waiter.polls()).toBe(0);
  await release(1);
  expect(await waiter.lease).toMatchObject({ permits: 3 });
});
