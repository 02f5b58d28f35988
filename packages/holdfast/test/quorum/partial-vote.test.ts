/** A failed attempt has some slots of a semaphore until it is retracted, which must not stall the queue. */
import { expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Holdfast, Lease } from '../../src/index.ts';
import { controlled, serversForFile, stoppedClock } from '../behaviour/support/controlled.ts';
import { freshName } from './support/nodes.ts';

const server = serversForFile(3);
const nodes = () => [0, 1, 2].map(server);
const semaphore = (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 3 });
const channels = () =>
  Promise.all(nodes().map(async (node) => (await node.command('PUBSUB', 'CHANNELS')) as string[]));

/** Two of the three permits are held. The clock is stopped, so only a message can make a waiter poll. */
async function setUp() {
  stoppedClock();
  const { holdfast, idle } = await controlled(nodes());
  const name = freshName();
  const held = [await semaphore(holdfast, name).acquire(), await semaphore(holdfast, name).acquire()];
  await idle();
  return {
    name,
    async release(count: number): Promise<void> {
      for (const lease of held.splice(0, count)) await lease.release();
      await idle();
    },
  };
}

/** A process that wants all three permits. It has waited before, because subscribing causes a poll. */
async function caller(name: string) {
  const { holdfast, wire, wires, idle } = await controlled(nodes());
  const known = (await channels()).flat();
  const leave = new AbortController();
  const first = semaphore(holdfast, name).acquire({ permits: 3, signal: leave.signal });
  await eventually(async () => (await channels()).every((all) => all.some((one) => !known.includes(one))));
  await idle();
  leave.abort();
  await expect(first).rejects.toThrow();
  await idle();

  /** Gets the votes for the free slots, and holds back their retraction. */
  return async function attempt() {
    const retracting = wires.map((one) => one.hold('slotsRelease'));
    const lease: Promise<Lease> = semaphore(holdfast, name).acquire({ permits: 3 });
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
