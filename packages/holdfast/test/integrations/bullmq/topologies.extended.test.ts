/**
 * `holdfast/bullmq` with the queue on node-redis or a Cluster, and with the locks on a Cluster or a quorum.
 */
import { createNodeRedisClient, type QueueOptions } from 'bullmq';
import { Cluster, Redis } from 'ioredis';
import { createClient } from 'redis';
import { describe, expect, test } from 'vitest';
import { startCluster, startServers } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { getBacklogs, getJobPosition } from '../../../src/integrations/bullmq/index.ts';
import { NIGHTLY } from '../../suites/tiers.ts';
import { PATIENT } from '../../suites/timeouts.ts';
import { type App, startApp } from './app.ts';

async function runBacklog(app: App, holdfast: Holdfast, options: Partial<QueueOptions>): Promise<void> {
  const queue = app.newQueue(options);
  const { stop } = await app.startWorker({ holdfast, queue, ...options });
  for (const name of ['a', 'b', 'c']) await app.add(6, { name, limit: 2, total: 3, until: 'go' }, {}, queue);
  await app.until('15 parked jobs', async () => (await queue.getDelayedCount()) === 15);
  await app.until('three running jobs', () => app.runs.length === 3);
  await app.until('three backlogs, each with a first job', async () => {
    const backlogs = await getBacklogs(queue);
    const positions = await Promise.all(
      (await queue.getDelayed()).map(({ id = '' }) => getJobPosition(queue, id)),
    );
    expect(backlogs.map(({ names }) => names.join()).sort()).toEqual(['a,total', 'b,total', 'c,total']);
    expect(backlogs.reduce((sum, { count }) => sum + count, 0)).toBe(15);
    return positions.filter((position) => position === 1).length === 3;
  });
  app.open('go');
  await app.completed(18, queue);
  await stop();
  expect([app.runs.length, app.peaks['*'], app.failures, app.errors]).toEqual([18, 3, [], []]);
}

describe.concurrent('a backlog runs within its limits', () => {
  test.for([2, 3] as const)('on node-redis with RESP%i', async (RESP) => {
    await using app = await startApp();
    const connect = () => createClient({ url: app.server.url, RESP }).connect();
    const [forJobs, forLocks] = [await connect(), await connect()];
    const connection = createNodeRedisClient(forJobs);
    await runBacklog(app, new Holdfast(forLocks, { prefix: 'lock', ...PATIENT }), { connection });
    await app.noKeysLeft();
    for (const client of [forJobs, forLocks]) client.destroy();
  });

  test('on a Cluster', NIGHTLY, async () => {
    await using cluster = await startCluster();
    await using app = await startApp();
    const nodes = cluster.ports.map((port) => ({ host: '127.0.0.1', port }));
    const [connection, forLocks] = [new Cluster(nodes), new Cluster(nodes)];
    await runBacklog(app, new Holdfast(forLocks, { prefix: 'lock', ...PATIENT }), {
      connection,
      prefix: '{bull}',
    });
    for (const client of [connection, forLocks]) client.disconnect();
  });

  test('with the locks on a quorum', NIGHTLY, async () => {
    const servers = await startServers(3, {});
    await using stack = new AsyncDisposableStack();
    const clients = servers.map((server) =>
      stack.adopt(new Redis(stack.use(server).url), (one) => one.disconnect()),
    );
    await using app = await startApp();
    await runBacklog(app, new Holdfast(clients, { prefix: 'lock', ...PATIENT }), {});
  });
});
