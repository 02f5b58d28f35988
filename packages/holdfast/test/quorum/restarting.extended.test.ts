/** Nodes that restart with and without their data, on which the guarantee depends. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { eventually, type RedisProcess } from '../../../testkit/src/index.ts';
import type { Lease } from '../../src/index.ts';
import { fenceKey, freshName, Nodes, type Peer } from './support/nodes.ts';

/** No automatic renewal and no expiry during a test. */
const LONG = { ttlMs: 120_000 } as const;
const SOON = { timeout: 15_000 };

/** Renews until every node has the lease and no command is in flight. */
async function heldEverywhere(nodes: Nodes, peer: Peer, lease: Lease): Promise<void> {
  const everywhere = async () => {
    expect(await lease.renew()).toBe('renewed');
    return (await nodes.values(lease.name)).every((value) => value === lease.holderId);
  };
  await eventually(everywhere, { what: 'all nodes have the lease' });
  await peer.drain();
}

describe('a node that returns', () => {
  const AWAY = {
    stall: { leave: (node: RedisProcess) => node.stop(), back: (node: RedisProcess) => node.cont() },
    restart: { leave: (node: RedisProcess) => node.kill9(), back: (node: RedisProcess) => node.start() },
  };

  it.each([
    { away: 'stall', kind: 'ioredis 6', client: {} },
    { away: 'restart', kind: 'node-redis 6', client: {} },
    { away: 'restart', kind: 'ioredis 6', client: { enableOfflineQueue: false } },
  ] as const)(
    'from a $away gets the leases that $kind has taken without it, before they are due',
    async (how) => {
      await using nodes = await Nodes.start(3);
      await using one = await nodes.open({ ttlMs: 3_600_000, kind: how.kind, client: how.client });
      await AWAY[how.away].leave(nodes.server(2));
      // After a second of silence, the node is no longer asked.
      for (let i = 0; i < 10; i++, await sleep(200)) await one.holdfast.lock(freshName()).use(() => {});
      const lease = await one.holdfast.lock(freshName()).acquire();
      const permit = await one.holdfast.semaphore(freshName(), { limit: 1 }).acquire();
      await sleep(300);
      await AWAY[how.away].back(nodes.server(2));
      await expect.poll(() => nodes.server(2).command('GET', lease.name), SOON).toBe(lease.holderId);
      await expect
        .poll(() => nodes.server(2).command('HGET', permit.name, 0), SOON)
        .toContain(permit.holderId);
    },
  );
});

describe('nodes that keep their data', () => {
  it('may crash and come back, one after the other, under a lease and between leases', async () => {
    await using nodes = await Nodes.start(3, { appendonly: true });
    await using one = await nodes.open(LONG);
    await using two = await nodes.open(LONG);
    const name = freshName();
    let last = 0;
    for (let round = 0; round < 2; round++) {
      await Promise.all([one.drain(), two.drain()]);
      const lease = await one.holdfast.lock(name).acquire();
      expect(lease.fencingToken).toBeGreaterThan(last);
      last = lease.fencingToken;
      await heldEverywhere(nodes, one, lease);
      for (const server of nodes.servers) {
        await server.kill9();
        expect(await two.holdfast.lock(name).tryAcquire()).toBeUndefined();
        await server.start();
        expect(await nodes.values(name)).toEqual([lease.holderId, lease.holderId, lease.holderId]);
        expect(await two.holdfast.lock(name).tryAcquire()).toBeUndefined();
        expect(await lease.renew()).toBe('renewed');
      }
      expect(lease.signal.aborted).toBe(false);
      expect(await lease.release()).toBe('released');
      await Promise.all([one.drain(), two.drain()]);
      for (const server of nodes.servers) {
        await server.kill9();
        await server.start();
      }
      await using next = await two.holdfast.lock(name).acquire();
      expect(next.fencingToken).toBeGreaterThan(last);
      last = next.fencingToken;
    }
  }, 60_000);

  it('may all crash at once without losing the lease', async () => {
    await using nodes = await Nodes.start(3, { appendonly: true });
    await using one = await nodes.open(LONG);
    await using two = await nodes.open(LONG);
    const lease = await one.holdfast.lock(freshName()).acquire();
    await one.drain();
    await Promise.all(nodes.servers.map((server) => server.kill9()));
    await Promise.all(nodes.servers.map((server) => server.start()));
    await eventually(async () => expect(await lease.renew()).toBe('renewed'));
    expect(await two.holdfast.lock(lease.name).tryAcquire()).toBeUndefined();
    expect(await lease.release()).toBe('released');
  });
});

describe('nodes that lose their data', () => {
  it.each([
    ['pass another limit', { limit: 5 }, true],
    ['pass another limit, and start after both restarts', { limit: 5 }, false],
    ['pass no limit', undefined, true],
    ['pass no limit, and start after both restarts', undefined, false],
  ])('take a semaphore’s limit from the others, even if programs %s', async (_, options, between) => {
    await using nodes = await Nodes.start(3);
    await using one = await nodes.open(LONG);
    const name = freshName('seats');
    await one.holdfast.semaphore(name).setLimit(2);
    await one.drain();
    for (const node of [1, 2]) {
      await nodes.server(node).restart();
      // A new process each time, with no cached state.
      if (between) {
        await using other = await nodes.open(LONG);
        const limits = async () => {
          // An empty node needs the script first, for which a permit that is released at once leaves no time.
          const lease = await other.holdfast.semaphore(name, options).acquire();
          expect(await lease.renew()).toBe('renewed');
          expect(await lease.release()).toBe('released');
          return await nodes.each('HGET', name, 'limit');
        };
        await expect.poll(limits, { timeout: 10_000 }).toEqual(Array(3).fill(expect.stringMatching(/^2 /)));
      }
    }
    await using two = await nodes.open(LONG);
    const seats = two.holdfast.semaphore(name, options);
    const leases = [await seats.acquire(), await seats.acquire()];
    for (let i = 0; i < 5; i++) expect(await seats.tryAcquire()).toBeUndefined();
    expect(await seats.inspect()).toMatchObject({ limit: 2, held: 2 });
    for (const lease of leases) expect(await lease.release()).toBe('released');
  });

  it('relearn the limit during the next acquire, even if the third node is slow', async () => {
    await using nodes = await Nodes.start(3);
    await using one = await nodes.open(LONG);
    // The bug shows only if the first acquire picks the one valid slot, which is half of the time.
    const names = Array.from({ length: 10 }, () => freshName('seats'));
    for (const name of names) await one.holdfast.semaphore(name).setLimit(1);
    await one.drain();
    for (const node of [1, 2]) await nodes.server(node).restart();
    await using far = await nodes.openFar(LONG);
    far.proxies[0]?.delay({ downMs: 20 });
    for (const name of names) {
      // The script that sets the limit then has to be resent after NOSCRIPT.
      for (const node of [1, 2]) await nodes.server(node).command('SCRIPT', 'FLUSH');
      const seats = far.holdfast.semaphore(name, { limit: 2 });
      const lease = await seats.acquire();
      const others = await Promise.all(Array.from({ length: 4 }, () => seats.tryAcquire()));
      expect(others).toEqual([undefined, undefined, undefined, undefined]);
      expect(await lease.release()).toBe('released');
    }
  });

  it('allow two holders, as documented, whose tokens are still ordered', async () => {
    await using nodes = await Nodes.start(3);
    await using one = await nodes.openFar(LONG);
    await using two = await nodes.open(LONG);
    const name = freshName();
    // The first holder has two of three nodes, and one of them loses its data.
    one.proxies[2]?.silence('both');
    const first = await one.holdfast.lock(name).acquire();
    expect(await nodes.values(name)).toEqual([first.holderId, first.holderId, null]);
    await nodes.server(1).restart();
    const second = await two.holdfast.lock(name).acquire({ waitMs: 5_000 });
    expect(await nodes.values(name)).toEqual([first.holderId, second.holderId, second.holderId]);
    for (const lease of [first, second]) {
      expect(lease.signal.aborted).toBe(false);
      expect(lease.remainingMs()).toBeGreaterThan(0);
    }
    expect(second.fencingToken).toBeGreaterThan(first.fencingToken);
    // The first finds out as soon as it reaches the third node again.
    one.proxies[2]?.heal();
    one.proxies[2]?.cut();
    await eventually(async () => expect(await first.renew()).toBe('lost'));
    expect(first.lost?.reason).toBe('lost');
    expect(await first.release()).toBe('lost');
    expect(await second.renew()).toBe('renewed');
    expect(await second.release()).toBe('released');
    await nodes.nothingLeft(name);
  });

  it('are topped up by the next renewal, so the lease survives a rolling restart', async () => {
    await using nodes = await Nodes.start(3);
    await using one = await nodes.open(LONG);
    await using two = await nodes.open(LONG);
    const name = freshName();
    const lease = await one.holdfast.lock(name).acquire();
    await heldEverywhere(nodes, one, lease);
    for (const [i, server] of nodes.servers.entries()) {
      await server.kill9();
      await server.start();
      expect(String(await server.command('INFO', 'persistence'))).toContain('rdb_last_load_keys_loaded:0');
      await heldEverywhere(nodes, one, lease);
      expect((await nodes.values(name))[i]).toBe(lease.holderId);
      expect(await server.command('PTTL', name)).toBeGreaterThan(LONG.ttlMs / 2);
      const [, fence] = (await server.command('ZRANGE', fenceKey(name), 0, 0, 'WITHSCORES')) as string[];
      expect(Number(fence)).toBeGreaterThanOrEqual(lease.fencingToken);
      expect(await two.holdfast.lock(name).tryAcquire()).toBeUndefined();
    }
    expect(await lease.release()).toBe('released');
    await nodes.nothingLeft(name);
  });

  it('are not topped up once the majority is lost', async () => {
    await using nodes = await Nodes.start(3);
    await using one = await nodes.open(LONG);
    const name = freshName();
    const lease = await one.holdfast.lock(name).acquire();
    await heldEverywhere(nodes, one, lease);
    for (const i of [0, 1]) await nodes.server(i).command('DEL', name);
    expect(await lease.renew()).toBe('lost');
    expect(await nodes.values(name)).toEqual([null, null, lease.holderId]);
    expect(await lease.release()).toBe('lost');
    await nodes.nothingLeft(name);
  });

  it('issue greater tokens even if all of them have lost the fence', async () => {
    await using nodes = await Nodes.start(3);
    await using one = await nodes.open(LONG);
    const name = freshName();
    const before = await one.holdfast.lock(name).use(({ fencingToken }) => fencingToken);
    await one.drain();
    await Promise.all(nodes.servers.map((server) => server.restart()));
    await using other = await nodes.open(LONG);
    const after = await other.holdfast.lock(name).use(({ fencingToken }) => fencingToken);
    expect(after).toBeGreaterThan(before);
    expect(await one.holdfast.lock(name).use(({ fencingToken }) => fencingToken)).toBeGreaterThan(after);
  });
});
