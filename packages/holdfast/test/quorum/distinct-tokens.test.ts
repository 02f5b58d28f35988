/** Leases of a quorum semaphore never share a token, since `forceRelease` identifies a lease by it. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { limits, openStore, tally } from '../behaviour/support/store.ts';
import { freshName, Nodes } from './support/nodes.ts';

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start();
}, 60_000);
afterAll(() => nodes[Symbol.asyncDispose]());

it.each(['release', 'setLimit'])('one %s gives each waiter its own token', async (operation) => {
  await using peer = await nodes.open();
  // A longer ttl would turn the grants into offers, which each waiter confirms with its own stamp.
  const semaphore = peer.holdfast.semaphore(freshName('served'), { limit: 3, ttlMs: 30_000 });
  const first = await semaphore.acquire(3);
  const waiting = [1, 2, 3].map(() => semaphore.acquire({ waitMs: 60_000 }));
  await eventually(async () => (await semaphore.inspect()).queueLength === 3);
  await eventually(async () => (await nodes.each('PUBSUB', 'CHANNELS')).flat().length === 3);
  await peer.drain();
  await (operation === 'release' ? first.release() : semaphore.setLimit(6));
  const leases = await Promise.all(waiting);
  expect(new Set(leases.map((lease) => lease.fencingToken)).size).toBe(3);
  await semaphore.forceRelease(leases[2]?.fencingToken ?? 0);
  expect(await Promise.all(leases.map((lease) => lease.renew()))).toEqual(['renewed', 'renewed', 'lost']);
});

function ballot(who: string, stamp: number, slot: number) {
  const holderId = `hf1-${who}.client`;
  return {
    holderId,
    value: `${holderId}:${stamp}`,
    stamp,
    slots: [slot],
    permits: 1,
    limit: 3,
    ttlMs: 60_000,
    mayUseFastPath: false,
    tally: tally(),
  };
}

it('a node accepts each stamp once, in any order, from votes and adoptions', async () => {
  using opened = openStore(nodes.server(0).port);
  const node = opened.store.slots(freshName('stamps'));
  await node.vote(ballot('a', 200, 0), limits());
  const refused = await node.vote(ballot('b', 200, 1), limits());
  expect(refused.accepted).toEqual([]);
  expect(refused.fence).toBeGreaterThanOrEqual(200);
  const earlier = ballot('b', 100, 1);
  expect(await node.vote(earlier, limits())).toMatchObject({ accepted: [1] });
  expect(await node.adopt(earlier, ballot('c', 200, 1), limits())).toMatchObject({ kind: 'stale' });
  for (const _ of ['sent', 'resent'])
    expect(await node.adopt(earlier, ballot('c', 201, 1), limits())).toMatchObject({ kind: 'yes' });
});

it('a voter and the waiter that it serves get different tokens', async () => {
  using opened = openStore(nodes.server(0).port);
  const node = opened.store.slots(freshName('voter'));
  using subscriber = openStore(nodes.server(0).port);
  await subscriber.redis.subscribe(node.channel);
  const waiter = ballot('waiter', 100, 0);
  const entry = { holderId: waiter.holderId, leaseMs: 60_000, channel: node.channel };
  await node.vote({ ...waiter, slots: [], entry, ticket: '100' }, limits());
  await node.vote(ballot('voter', 200, 2), limits());
  const { held } = await node.inspect(limits());
  expect(held.map(({ fencingToken }) => fencingToken).sort()).toEqual([200, 201]);
});
