/** The drop-in's semaphore beside redis-semaphore, and beside the drop-in of the last release. */
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  LAST_RELEASE,
  releaseOf,
  startCluster,
  startServers,
  whyMissing,
} from '../../../testkit/src/index.ts';
import { freshName } from '../behaviour/support/server.ts';
import { type Any, ORIGINALS, OURS, permitOf } from '../integrations/drop-ins/support.ts';

const host = '127.0.0.1';
const WAITS = { acquireAttemptsLimit: Infinity, acquireTimeout: 60_000, queue: false };

async function onServers(count: number) {
  const servers = await startServers(count, {});
  return {
    connect: () => servers.map(({ port }) => new Redis(port, host)),
    shutdown: () => Promise.all(servers.map((server) => server.shutdown())),
  };
}

async function onCluster() {
  const cluster = await startCluster({ masters: 2, replicasPerMaster: 0 });
  return {
    connect: () => [new Cluster(cluster.ports.map((port) => ({ host, port })))],
    shutdown: () => cluster.shutdown(),
  };
}

const others: Record<string, Any> = { 'redis-semaphore': ORIGINALS.semaphore };

const missing = whyMissing(LAST_RELEASE.commit);
if (missing !== undefined) test.skip(`NOT RUN: ${missing}`, () => {});
else {
  beforeAll(async () => {
    using release = await releaseOf(LAST_RELEASE.commit, 'redis-semaphore');
    others['the last release'] = (
      await import(/* @vite-ignore */ pathToFileURL(release.module).href)
    ).integration;
  }, 120_000);
  describe('on one server', () => sharing(() => onServers(1)));
  describe('in a Cluster', () => sharing(onCluster));
  describe('over a quorum', () => sharing(() => onServers(3)));
}

function sharing(
  start: () => Promise<{ connect(): (Redis | Cluster)[]; shutdown(): Promise<unknown> }>,
): void {
  let place: Awaited<ReturnType<typeof start>>;
  let young: (Redis | Cluster)[] = [];
  let old: (Redis | Cluster)[] = [];
  beforeAll(async () => {
    place = await start();
    [young, old] = [place.connect(), place.connect()];
  });
  afterAll(async () => {
    for (const client of [...young, ...old]) client.disconnect();
    await place?.shutdown();
  });

  test.each(['redis-semaphore', 'the last release'])(
    '%s shares the limit, and both are served',
    async (other) => {
      const name = freshName();
      // Even among its own callers, redis-semaphore can exceed a limit above 1 over a quorum.
      const limit = young.length > 1 && other === 'redis-semaphore' ? 1 : 3;
      let [inside, peak] = [0, 0];
      async function work(library: Any, clients: readonly object[]): Promise<void> {
        for (let i = 0; i < 5; i++) {
          const permit = permitOf(library, clients, name, limit, WAITS);
          await permit.acquire();
          peak = Math.max(peak, ++inside);
          await setTimeout(5);
          inside--;
          await permit.release();
        }
      }
      await Promise.all([1, 2, 3].flatMap(() => [work(OURS.semaphore, young), work(others[other], old)]));
      expect(peak).toBeLessThanOrEqual(limit);
    },
  );

  test('each release can renew and free the permit of the other', async () => {
    const sides = [
      [OURS.semaphore, young],
      [others['the last release'], old],
    ] as const;
    for (const [[first, here], [second, there]] of [sides, sides.toReversed() as Any]) {
      const name = freshName();
      await permitOf(first, here, name, 1, { identifier: 'job', refreshInterval: 0 }).acquire();
      const passed = permitOf(second, there, name, 1, { identifier: 'job', acquiredExternally: true });
      await passed.acquire();
      expect(await permitOf(first, here, name, 1).tryAcquire()).toBe(false);
      await passed.release();
      await permitOf(first, here, name, 1, WAITS).acquire();
    }
  });
}
