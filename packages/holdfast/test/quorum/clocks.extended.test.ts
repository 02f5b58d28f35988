/**
 * Clock skew on one node of three is harmless, since it is a minority. (A clock that jumps forward during a
 * lease expires its keys, which amounts to data loss: see restarting.extended.test.ts.)
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually, makeClockShift, temporaryFolder } from '../../../testkit/src/index.ts';
import { freshName, Nodes, type Peer } from './support/nodes.ts';

const PEERS = 4;
const ACQUIRES_EACH = 75;

const folder = temporaryFolder();
const shift = await makeClockShift(folder);

describe.skipIf('unavailable' in shift).each([30_000, -60_000])('one clock at %i ms', (ms) => {
  let nodes: Nodes;
  let peers: Peer[];
  beforeAll(async () => {
    nodes = await Nodes.start(3, { clockShift: true });
    peers = await Promise.all(
      Array.from({ length: PEERS }, () => nodes.open({ ttlMs: 10_000, renewEveryMs: 200 })),
    );
  });
  afterAll(async () => {
    await Promise.all(peers.map((peer) => peer[Symbol.asyncDispose]()));
    await nodes[Symbol.asyncDispose]();
  });

  it('leases never overlap, even with renewals, and tokens increase', async () => {
    const name = freshName();
    await nodes.server(1).shiftClock(ms);
    let holders = 0;
    let renewals = 0;
    const tokens: number[] = [];
    const lost: unknown[] = [];
    for (const { holdfast } of peers) {
      holdfast.on('renewed', () => renewals++);
      holdfast.on('lost', (event) => lost.push(event));
    }
    const acquireRepeatedly = async ({ holdfast }: Peer) => {
      for (let i = 0; i < ACQUIRES_EACH; i++) {
        const lease = await holdfast.lock(name).acquire({ waitMs: 20_000 });
        holders++;
        expect({ holders, lost }).toEqual({ holders: 1, lost: [] });
        tokens.push(lease.fencingToken);
        const before = renewals;
        if (tokens.length % 40 === 0) await eventually(() => renewals > before + 1, { everyMs: 5 });
        holders--;
        expect(await lease.release()).toBe('released');
      }
    };
    await Promise.all(peers.map(acquireRepeatedly));
    expect(tokens).toHaveLength(PEERS * ACQUIRES_EACH);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(lost).toEqual([]);
  }, 60_000);
});
