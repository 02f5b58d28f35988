/** A semaphore over a quorum never has more holders than its limit, whatever the order of messages. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { seededRandom } from '../../../testkit/src/random.ts';
import type { SemaphoreLease } from '../../src/index.ts';
import { FOREVER_MS } from '../suites/backend.ts';
import { freshName, Nodes, type Peer } from './support/nodes.ts';

const LIMIT = 10;
const TRIERS = 24;
const ROUNDS = 300;

/** The slots that holders currently believe they own. None may appear twice. */
class Held {
  readonly slots = new Map<number, number>();
  most = 0;

  enter({ slots }: SemaphoreLease): void {
    for (const { slot, fencingToken } of slots) {
      expect(this.slots.has(slot), `slot ${slot} twice`).toBe(false);
      this.slots.set(slot, fencingToken);
    }
    this.most = Math.max(this.most, this.slots.size);
  }

  leave({ slots }: SemaphoreLease): void {
    for (const { slot } of slots) this.slots.delete(slot);
  }
}

describe('a semaphore over three nodes', () => {
  let nodes: Nodes;
  let peers: Peer[];

  beforeAll(async () => {
    nodes = await Nodes.start();
    peers = await Promise.all([nodes.openFar(), nodes.openFar(), nodes.openFar()]);
  }, 60_000);
  afterAll(async () => {
    await Promise.all(peers.map((peer) => peer[Symbol.asyncDispose]()));
    await nodes[Symbol.asyncDispose]();
  });

  function randomizeDelays(seed: number): void {
    const random = seededRandom(seed);
    for (const proxy of peers.flatMap(({ proxies }) => proxies))
      proxy.delay({ upMs: random() * 4, downMs: random() * 4 });
  }

  it.for([undefined, 9])(
    "all() goes by the operator's limit of a tenant whose limit option is %s",
    async (limit) => {
      await using peer = await nodes.open();
      const { holdfast } = peer;
      const id = freshName();
      const total = holdfast.semaphore(`${id}:global`, { limit: 3 });
      const tenant = holdfast.semaphore(`${id}:tenant`, { limit: 1 });
      const running = await tenant.acquire();
      await tenant.setLimit(1);
      await total.use(() => {});
      await peer.drain();
      const job = holdfast.all([total, holdfast.semaphore(tenant.name, { limit })]).use(() => {});
      await eventually(async () => expect((await tenant.inspect()).queueLength).toBe(1));
      await eventually(async () => expect((await total.inspect()).held).toBe(0));
      await running.release();
      await job;
    },
  );

  it(`${ROUNDS} rounds of random delays with limit ${LIMIT} never admit ${LIMIT + 1}`, {
    tags: ['nightly'],
    timeout: 300_000,
  }, async () => {
    let fullRounds = 0;
    const last = new Map<number, number>();
    const name = freshName('rounds');
    for (let round = 0; round < ROUNDS; round++) {
      randomizeDelays(round);
      const held = new Held();
      const tries = Array.from({ length: TRIERS }, async (_, i) => {
        const peer = peers[i % peers.length] as Peer;
        const lease = await peer.holdfast.semaphore(name, { limit: LIMIT }).tryAcquire(1 + (i % 2));
        if (lease !== undefined) held.enter(lease);
        return lease;
      });
      const leases = (await Promise.all(tries)).filter((lease) => lease !== undefined);
      expect(held.most).toBeLessThanOrEqual(LIMIT);
      if (held.most === LIMIT) fullRounds++;
      for (const [slot, token] of held.slots) {
        expect(token, `slot ${slot}`).toBeGreaterThan(last.get(slot) ?? 0);
        last.set(slot, token);
      }
      for (const lease of leases) held.leave(lease);
      expect(await Promise.all(leases.map((lease) => lease.release()))).toEqual(leases.map(() => 'released'));
    }
    // Otherwise the test would be vacuous.
    expect(fullRounds).toBeGreaterThan(ROUNDS / 10);
  });

  // A holder stays queued at nodes that granted only some of its slots. A delayed poll can
  // also requeue it.
  it.each([
    ['all of it', []],
    ['a part of it', [1, 2]],
  ])('a holder keeps its lease if a node has %s and still queues it', async (_, parts) => {
    const [first, second, third] = peers.map(({ holdfast }) => holdfast);
    const name = freshName('late');
    const queue = `holdfast:{${name}}:waiters:`;
    const seats = { limit: 2, ttlMs: 60_000 };
    const before = await first?.semaphore(name, seats).acquire(2);
    await peers[0]?.drain();
    const waiting = second?.semaphore(name, seats).acquire(2);
    const entries = () => nodes.each('ZRANGE', queue, '0', '-1') as Promise<string[][]>;
    await expect
      .poll(entries, { timeout: 15_000 })
      .toEqual([[expect.any(String)], [expect.any(String)], [expect.any(String)]]);
    const [[entry = ''] = []] = await entries();
    await before?.release();
    const lease = await waiting;
    await Promise.all(peers.map((peer) => peer.drain()));
    const holder = `=${entry.split(' ', 1)}`;
    for (const [slot, node] of parts.entries()) {
      await nodes.server(node).command('HDEL', name, String(slot));
      await nodes.server(node).command('HSET', name, holder, `,${1 - slot},`);
    }
    // The stamp of the first may be older than the grant.
    for (let i = 0; i < 20; i++) {
      await nodes.each('ZADD', queue, '1', entry);
      expect(await third?.semaphore(name, seats).tryAcquire()).toBeUndefined();
      expect(lease?.remainingMs()).toBeGreaterThan(0);
    }
    expect(await lease?.renew()).toBe('renewed');
    expect(await lease?.release()).toBe('released');
  });

  it('a renewal corrects a node whose slot differs from that of the majority', async () => {
    const name = freshName('stray');
    const lease = await peers[0]?.holdfast.semaphore(name, { limit: 2, ttlMs: 60_000 }).acquire();
    await peers[0]?.drain();
    const node = nodes.server(2);
    const [slot = 0] = lease?.slots?.map(({ slot }) => slot) ?? [];
    const holding = String(await node.command('HGET', name, String(slot)));
    const [holder] = holding.split(':');
    await node.command('HDEL', name, String(slot));
    await node.command('HSET', name, String(1 - slot), holding, `=${holder}`, `,${1 - slot},`);
    expect(await lease?.renew()).toBe('renewed');
    const slots = () => node.command('HMGET', name, String(slot), String(1 - slot));
    await expect.poll(slots, { timeout: 15_000 }).toEqual([expect.stringContaining(`${holder}`), null]);
    await lease?.release();
  });

  it('all waiters are served, and no slot leaks', {
    tags: ['extended'],
    timeout: 300_000,
  }, async () => {
    randomizeDelays(1);
    const name = freshName('waiting');
    const held = new Held();
    const one = async (i: number) => {
      const peer = peers[i % peers.length] as Peer;
      const seats = peer.holdfast.semaphore(name, { limit: LIMIT, ttlMs: 5_000 });
      for (let turn = 0; turn < 3; turn++) {
        const lease = await seats.acquire({ permits: 1 + (i % 3), waitMs: FOREVER_MS });
        held.enter(lease);
        await new Promise((resolve) => setTimeout(resolve, i % 5));
        held.leave(lease);
        expect(await lease.release()).toBe('released');
      }
    };
    await Promise.all(Array.from({ length: 30 }, (_, i) => one(i)));
    expect(held.most).toBeLessThanOrEqual(LIMIT);
    const seats = peers[0]?.holdfast.semaphore(name, { limit: LIMIT });
    await expect.poll(() => seats?.inspect(), { timeout: 6_000 }).toMatchObject({ held: 0, queueLength: 0 });
    const all = await seats?.acquire({ permits: LIMIT, waitMs: 10_000 });
    expect(all?.slots).toHaveLength(LIMIT);
    await all?.release();
  });
});
