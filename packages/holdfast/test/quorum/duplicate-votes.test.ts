/** A delayed or duplicated vote may reach a node while its caller holds the lease. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { limits, openStore, tally } from '../behaviour/support/store.ts';
import { freshName, Nodes } from './support/nodes.ts';

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start(1);
}, 60_000);
afterAll(() => nodes[Symbol.asyncDispose]());

function ballot(who: string, stamp: number) {
  const holderId = `hf1-${who}.client`;
  const value = `${holderId}:${stamp}`;
  return { holderId, value, stamp, slots: [0], permits: 1, limit: 1, ttlMs: 60_000, mayUseFastPath: false };
}

describe.each(['voter', 'slots'] as const)('%s', (kind) => {
  const stored = async (name: string) =>
    kind === 'slots'
      ? nodes.each('HGET', name, '0')
      : [...(await nodes.values(name)), ...(await nodes.each('PEXPIRETIME', name))];

  it.each([
    ['a duplicate of the winning vote', 200],
    ['a vote of an earlier attempt', 100],
  ])('%s leaves the lease alone', async (_, stamp) => {
    using opened = openStore(nodes.server(0).port);
    const name = freshName();
    const node = opened.store[kind](name);
    await node.vote(ballot('holder', 200), limits());
    const before = await stored(name);
    expect(before[0]).toContain('holder.client:200');
    await node.vote(ballot('holder', stamp), limits());
    expect(await stored(name)).toEqual(before);
  });
});

it('a vote by take.lua is not repaired once its lease has been renewed', async () => {
  using opened = openStore(nodes.server(0).port);
  const name = freshName();
  const node = opened.store.voter(name);
  // The node has no fence, so take.lua sets the key but does not vote yes.
  node.fences.add(name);
  const plain = { ...ballot('holder', 200), mayUseFastPath: true };
  // Loads the scripts.
  const renew = (ttlMs: number) => node.renew({ value: plain.value, ttlMs, tally: tally() }, limits());
  await node.renew({ value: 'another', ttlMs: 1, tally: tally() }, limits());
  await node.vote(plain, limits());
  await nodes.each('FLUSHALL');
  await Promise.allSettled([node.vote(plain, limits()), renew(600_000)]);
  expect(await nodes.server(0).command('PTTL', name)).toBeGreaterThan(plain.ttlMs);
});
