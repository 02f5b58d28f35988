/** Each slot has one holder, and a lowered limit takes every holder into account. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { limits, openStore, tally } from '../behaviour/support/store.ts';
import { isWaitedIn } from '../suites/listening.ts';
import { withoutLongTimers } from '../suites/long-timers.mjs';
import { freshName, Nodes } from './support/nodes.ts';

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start();
}, 60_000);
afterAll(() => nodes[Symbol.asyncDispose]());

it('a waiter to which each node hands other slots gets a majority for no more than its own', async () => {
  const name = freshName('crossed');
  await using stack = new AsyncDisposableStack();
  const waiter = stack.use(await nodes.open({ ttlMs: 30_000 }));
  const pool = waiter.holdfast.semaphore(name, { limit: 4, slots: true });
  const stores = nodes.ports.map((port) => stack.use(openStore(port)).store.slots(name));
  const holders = [0, 1, 2, 3].map((slot) => ballot(`holder${slot}`, 100 + slot, slot, 4));
  for (const node of stores) for (const holder of holders) await node.vote(holder, limits());
  const lease = await withoutLongTimers(async () => {
    const waiting = pool.acquire({ permits: 3, waitMs: 60_000 });
    for (const server of nodes.servers)
      await eventually(() => isWaitedIn(server, `holdfast:{${name}}:waiters:`, 1));
    await waiter.drain();
    const stamp = Date.now() * 1000 + 1_000_000;
    // Node i gets the release of slot i last. No timer may end the collection of their messages.
    await withoutLongTimers(async () => {
      for (const [i, node] of stores.entries()) {
        const order = [...holders.toSpliced(i, 1), ...holders.slice(i, i + 1)];
        for (const { value } of order) await node.release(value, stamp, 1, limits());
      }
      await waiter.drain();
    }, 0);
    return waiting;
  });
  await waiter.drain();
  expect(await pool.inspect()).toMatchObject({
    held: 3,
    leases: [{ slots: lease.slots.map(({ slot }) => slot) }],
  });
});

function ballot(who: string, stamp: number, slot: number, limit: number) {
  const holderId = `hf1-${who.padEnd(22, 'x')}.client`;
  const value = `${holderId}:${stamp}`;
  return { holderId, value, stamp, slots: [slot], permits: 1, limit, ttlMs: 600_000, mayUseFastPath: false };
}

it('a holder above a lowered limit is not restored beside a vote that may still win', async () => {
  using opened = openStore(nodes.server(0).port);
  const node = opened.store.slots(freshName('open'));
  const holder = ballot('holder', 100, 3, 4);
  const restore = () => node.topUp(holder.value, holder.ttlMs, holder.slots, limits());
  const [settled, open] = [ballot('settled', 200, 0, 4), ballot('open', Date.now() * 1000, 1, 4)];
  await node.setLimit(2, 1, tally(), limits());
  for (const one of [settled, open]) expect((await node.vote(one, limits())).accepted).toEqual(one.slots);
  expect(await restore()).toBe(false);
  await node.release(open.value, open.stamp + 1, 1, limits());
  expect(await restore()).toBe(true);
});

describe('under a limit of 1, a node withholds its vote beside slot 3', () => {
  const holder = ballot('holder', 100, 3, 4);
  const accepted = async (node: Node, stamp: number) =>
    (await node.vote(ballot('other', stamp, 0, 4), limits())).accepted;
  type Node = ReturnType<ReturnType<typeof openStore>['store']['slots']>;

  it.each<[string, (node: Node) => Promise<unknown>]>([
    [
      'that a renewal has restored after the lowering',
      async (node) => {
        await node.setLimit(1, 1, tally(), limits());
        await node.topUp(holder.value, holder.ttlMs, holder.slots, limits());
      },
    ],
    [
      'that was restored before the node knew any limit',
      async (node) => {
        await node.topUp(holder.value, holder.ttlMs, holder.slots, limits());
        await node.setLimit(1, 1, tally(), limits());
      },
    ],
    [
      'whose holder has sent a late vote',
      async (node) => {
        await node.vote(holder, limits());
        await node.setLimit(1, 1, tally(), limits());
        await node.vote(holder, limits());
      },
    ],
  ])('%s, until it is released', async (_, prepare) => {
    using opened = openStore(nodes.server(0).port);
    const node = opened.store.slots(freshName('lowered'));
    await prepare(node);
    expect(await accepted(node, 200)).toEqual([]);
    await node.release(holder.value, 300, 1, limits());
    expect(await accepted(node, 400)).toEqual([0]);
  });
});
