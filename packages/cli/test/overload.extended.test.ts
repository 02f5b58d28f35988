/** Every tool marks an overloaded name, of each kind and in each store. */
import { Holdfast } from 'holdfast';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { overloadQueue } from '../../holdfast/test/ui/support/overload.ts';
import { watch } from '../../holdfast/test/ui/support/viewer.ts';
import { startCluster, startServer } from '../../testkit/src/index.ts';
import { auditAclLine } from '../src/doctor/acl.ts';
import { run } from './support/cli.ts';

const KEYS = ['app:page', 'app:seats', 'app:{eu}tickets'];

async function server() {
  const own = await startServer();
  onTestFinished(() => own.shutdown());
  return { url: own.url, redis: new Redis(own.url) };
}

/** Overloads a name of each kind. `backlog` has the same queue, but nobody gives up. */
async function overload(nodes: readonly (Redis | Cluster)[]): Promise<void> {
  const holdfast = new Holdfast(nodes, { prefix: 'app', ttlMs: 600_000, waitMs: 600_000 });
  onTestFinished(async () => {
    await holdfast.close();
    for (const node of nodes) node.disconnect();
  });
  await overloadQueue(holdfast.lock('{eu}tickets'), nodes, 'app:holdfast:{eu}:queue:app:{eu}tickets');
  await overloadQueue(holdfast.semaphore('seats', { limit: 1 }), nodes, 'app:holdfast:{app:seats}:waiters:');
  if (nodes.length === 1)
    await overloadQueue(holdfast.readWrite('page').write, nodes, 'app:holdfast:{app:page}:turns:');
  const end = await overloadQueue(holdfast.lock('backlog'), nodes, 'app:holdfast:{app:backlog}:queue:');
  await end();
}

const marked = (rows: Iterable<{ name: string; overloaded?: boolean | undefined }>) =>
  [...rows]
    .filter(({ overloaded }) => overloaded)
    .map(({ name }) => name)
    .sort();

async function byLs(url: string, ...flags: string[]): Promise<string[]> {
  return marked(JSON.parse((await run(url, ['ls', '--json', ...flags])).stdout).locks);
}

async function byAudit(url: string, ...flags: string[]): Promise<string[]> {
  const { stdout } = await run(url, ['audit', '--json', ...flags]);
  return JSON.parse(stdout)
    .overloaded.map(({ key }: { key: string }) => key)
    .sort();
}

async function byDashboard(client: object): Promise<string[]> {
  await using viewer = await watch(client);
  await viewer.until(({ complete }) => complete);
  return marked(viewer.rows.values());
}

test('on one server', async () => {
  const { url, redis } = await server();
  await overload([redis]);
  expect([await byLs(url), await byDashboard(redis)]).toEqual([KEYS, KEYS]);
  for (const args of [['ls'], ['top', '--once'], ['show', 'app:seats'], ['audit']]) {
    const { code, stdout, stderr } = await run(url, args);
    expect(code).toBe(0);
    expect(stdout).toContain('OVERLOADED');
    expect(stdout + stderr).toMatch(
      /giving up, and the newest goes first.*split the lock, or set maxWaiters/s,
    );
    expect(stdout).not.toMatch(/backlog.*OVERLOADED|No problems/);
  }
  const rule = auditAclLine({ prefix: '', cluster: false, quorum: false, database: false }, '7.0.0', false);
  await redis.call('ACL', ...rule.split(' ').slice(1));
  const auditor = url.replace('//', '//auditor:PASSWORD@');
  expect(await byAudit(auditor)).toEqual(KEYS);
  expect(await byAudit(auditor, '--prefix', 'app:sea')).toEqual(['app:seats']);
});

test('in a Cluster', { timeout: 120_000 }, async () => {
  const cluster = await startCluster({ replicasPerMaster: 0 });
  onTestFinished(() => cluster.shutdown());
  const client = new Cluster(cluster.ports.map((port) => ({ host: '127.0.0.1', port })));
  await overload([client]);
  const url = `redis-cluster://127.0.0.1:${cluster.ports[0]}`;
  expect(await Promise.all([byLs(url), byAudit(url, '--prefix', 'app'), byDashboard(client)])).toEqual([
    KEYS,
    KEYS,
    KEYS,
  ]);
});

test('over a quorum, even if a node has lost its record', async () => {
  const nodes = await Promise.all([server(), server(), server()]);
  await overload(nodes.map(({ redis }) => redis));
  const flags = ['--quorum', nodes.map(({ url }) => url).join()];
  const [{ url, redis }] = nodes;
  await redis.del(await redis.keys('*:offers:*'));
  expect(await byLs(url, ...flags)).toEqual(KEYS.slice(1));
  expect(await byAudit(url, ...flags)).toEqual(KEYS.slice(1));
});
