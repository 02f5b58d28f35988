/** A Cluster with a primary that has stopped without closing its connections, or with a half-migrated slot. */
import { Cluster as IoredisCluster } from 'ioredis';
import { describe, test } from 'vitest';
import {
  type Cluster,
  eventually,
  keySlot,
  type RedisProcess,
  startCluster,
  startProxy,
  startServer,
} from '../../../../testkit/src/index.ts';
import { SlotMigration } from '../../../../testkit/src/slot-migration.ts';
import { recogniseClient } from '../../../src/clients/index.ts';
import { isSlotMoving } from '../../../src/failure/classify.ts';
import { Connection, clientErrorOf } from '../../../src/integrations/drop-in/connection.ts';
import { clusters } from '../../suites/clients.ts';
import {
  type ClusterPeer,
  ON_SHARD,
  openCluster,
  peerOn,
  tierOfCluster,
  totalOf,
} from '../support/cluster.ts';

const NIGHTLY = { tags: ['nightly'] };
const [TAG] = ON_SHARD;
const SLOT = keySlot(TAG);

/** Stops the first primary once its replica has that key, until the result is disposed of. */
async function silence(cluster: Cluster, replicated?: string): Promise<Disposable> {
  const { server } = cluster.node(0);
  const replica = cluster.replicasOf(0)[0]?.server;
  if (replicated !== undefined)
    await eventually(async () => String(await replica?.command('KEYS', replicated)));
  server.stop();
  return { [Symbol.dispose]: () => server.cont() };
}

const promote = (cluster: Cluster): unknown =>
  cluster.replicasOf(0)[0]?.server.command('CLUSTER', 'FAILOVER', 'TAKEOVER');

const deadConnectionWarning = ({ warnings }: ClusterPeer): Promise<string> =>
  eventually(() => warnings.find((text) => text.startsWith('HOLDFAST_DEAD_CONNECTION')));

for (const kind of Object.keys(clusters))
  describe.concurrent(kind, tierOfCluster(kind), () => {
    test('calls in flight reach the replica that replaces a silent primary', async ({ expect }) => {
      await using cluster = await startCluster();
      // No command times out, so recovery cannot depend on that.
      await using peer = await openCluster(kind, cluster.ports, { commandTimeoutMs: 600_000 });
      const lease = await peer.holdfast.lock(`job${TAG}`).acquire();
      using _ = await silence(cluster, `job${TAG}`);
      const calls = Promise.all([lease.renew(), peer.holdfast.lock(`order${TAG}`).use(() => 'held')]);
      await promote(cluster);
      expect(await calls).toEqual(['renewed', 'held']);
      expect(await lease.release()).toBe('released');
    });

    test('errors name the silent node, and the search for another is bounded', async ({ expect }) => {
      await using cluster = await startCluster({ replicasPerMaster: 0 });
      await using peer = await openCluster(kind, cluster.ports, { commandTimeoutMs: 1_000, waitMs: 2_500 });
      const { holdfast } = peer;
      await holdfast.lock(`warm${TAG}`).use(() => {}, { waitMs: 45_000 });
      const lookups = () => totalOf(cluster.nodes.slice(1), /cluster\|slots:calls=(\d+)/);
      const [before, startedAt] = [await lookups(), performance.now()];
      using _ = await silence(cluster);
      const calls = Array.from({ length: 20 }, (_, i) => holdfast.lock(`${i}${TAG}`)).flatMap((lock) => [
        lock.acquire(),
        lock.acquire({ waitMs: 100 }),
        lock.acquire({ maxOutageMs: 100 }),
        lock.tryAcquire(),
        holdfast.inspect(lock.name),
      ]);
      const node = kind.startsWith('GLIDE') ? '' : ` on node 127.0.0.1:${cluster.ports[0]}`;
      for (const text of await Promise.all(calls.map((call) => call.catch(String))))
        expect(text).toMatch(new RegExp(`^ConnectionError: .*slot ${SLOT}${node}`));
      const made = (await lookups()) - before;
      const allowed = (3 * (performance.now() - startedAt)) / 1_000;
      expect(made).toBeLessThan(allowed);
    });

    test('errors do not call a dead primary a migrating slot', async ({ expect }) => {
      await using cluster = await startCluster({ replicasPerMaster: 0 });
      await using peer = await openCluster(kind, cluster.ports, { commandTimeoutMs: 5_000 });
      await peer.holdfast.lock(`warm${TAG}`).use(() => {});
      await cluster.node(0).server.kill9();
      const calls = Array.from({ length: 10 }, (_, i) =>
        peer.holdfast.lock(`${i}${TAG}`).acquire({ waitMs: 3_000 + 200 * i }),
      );
      for (const text of await Promise.all(calls.map((call) => call.catch(String))))
        expect(text).toMatch(/^ConnectionError: .*is it up/);
    });

    test('errors name a slot that was left migrating, while its node serves others', async ({ expect }) => {
      await using cluster = await startCluster({ replicasPerMaster: 0 });
      await using peer = await openCluster(kind, cluster.ports, { commandTimeoutMs: 5_000 });
      const lock = peer.holdfast.lock(`order${TAG}`);
      await lock.use(() => {});
      const migration = await cluster.startMigration(SLOT, 1);
      let text: unknown;
      void lock
        .acquire({ waitMs: 5_000 })
        .then(String, String)
        .then((outcome) => (text = outcome));
      await eventually(() => peer.holdfast.lock('neighbour{f}').use(() => text));
      expect(text).toContain(`slot ${SLOT}`);
      // GLIDE retries until its own timeout, and reports only that.
      if (!kind.startsWith('GLIDE')) expect(text).toMatch(/migrating.*--cluster fix/);
      expect(peer.warnings).toEqual([]);
      await migration.moveKeys();
      await migration.finish();
      expect(await lock.use(() => 'held')).toBe('held');
    });
  });

test.concurrent.for([{}, { keyPrefix: 'app:' }, { redisOptions: { keyPrefix: 'app:' } }])(
  'ioredis with %j reports a migration whichever node it has asked last, until the primary dies',
  async (options, { expect, onTestFinished }) => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    const seed = { host: '127.0.0.1', port: cluster.node(1).server.port };
    const client = new IoredisCluster([seed], options).on('error', () => {});
    onTestFinished(() => client.disconnect());
    const adapter = recogniseClient(client);
    const read = () => adapter.send({ name: 'MGET', keys: [`present${TAG}`, `missing${TAG}`] });
    const verdicts = async () =>
      new Set(await Promise.all(Array.from({ length: 40 }, () => read().catch(isSlotMoving))));
    await client.set(`present${TAG}`, 1);
    await cluster.startMigration(SLOT, 1);
    expect(await verdicts()).toEqual(new Set([true]));
    await cluster.node(0).server.kill9();
    expect(await verdicts()).toEqual(new Set([false]));
  },
);

test('a command that ioredis has given up on rejects, even if the primary freezes just then', async ({
  expect,
  onTestFinished,
}) => {
  await using cluster = await startCluster({ replicasPerMaster: 0 });
  const { server } = cluster.node(0);
  using _resume = { [Symbol.dispose]: () => server.cont() };
  const client = new IoredisCluster([{ host: '127.0.0.1', port: server.port }]).on('error', () => {});
  onTestFinished(() => client.disconnect());
  await client.set(`present${TAG}`, 1);
  await cluster.startMigration(SLOT, 1);
  const sendCommand = client.sendCommand.bind(client);
  client.sendCommand = (command, ...rest) => {
    command.promise.catch((error) => String(error).includes('MOVED') && server.stop());
    return sendCommand(command, ...rest);
  };
  const adapter = recogniseClient(client);
  const errors: string[] = [];
  for (let i = 0; i < 60; i++)
    adapter
      .send({ name: 'MGET', keys: [`present${TAG}`, `missing${TAG}`] })
      .catch((error) => errors.push(String(error)));
  const moved = await eventually(() => errors.find((text) => text.includes('MOVED')));
  expect(moved).toContain('Too many Cluster redirections');
});

test('the drop-ins get the last error of ioredis without a probe', async ({ expect, onTestFinished }) => {
  await using cluster = await startCluster({ replicasPerMaster: 0 });
  const { server } = cluster.node(0);
  const client = new IoredisCluster([{ host: '127.0.0.1', port: server.port }]).on('error', () => {});
  onTestFinished(() => client.disconnect());
  await client.set(`present${TAG}`, 1);
  await cluster.startMigration(SLOT, 1);
  const connection = new Connection(client);
  const call = { script: 'return 1', keys: [`present${TAG}`, `missing${TAG}`], args: [] };
  const calls = Array.from({ length: 60 }, () => connection.run(call).catch(clientErrorOf));
  expect(String(await Promise.all(calls))).toContain('Last error: ReplyError: MOVED');
  expect(String(await server.command('INFO', 'commandstats'))).not.toContain('cmdstat_exists');
});

test('node-redis blames the migration if it does not know the new shard', async ({ expect }) => {
  await using cluster = await startCluster({ masters: 1, replicasPerMaster: 0 });
  await using server = await startServer({ lines: ['cluster-enabled yes'] });
  const [source, id] = [cluster.node(0), String(await server.command('CLUSTER', 'MYID'))];
  await using peer = await openCluster('node-redis 6 createCluster', cluster.ports, {
    commandTimeoutMs: 2_000,
  });
  const migration = new SlotMigration(cluster, SLOT, source, { server, id });
  await server.command('CLUSTER', 'MEET', '127.0.0.1', source.server.port);
  const knows = async (node: RedisProcess, text: string) =>
    String(await node.command('CLUSTER', 'NODES')).includes(text);
  await eventually(async () => (await knows(server, source.id)) && knows(source.server, id));
  await eventually(async () => String(await server.command('CLUSTER', 'INFO')).includes('state:ok'));
  const lease = await peer.holdfast.lock(`job${TAG}`, { ttlMs: 9_000 }).acquire();
  await migration.begin();
  await migration.moveKeys();
  await expect(peer.holdfast.lock(`other${TAG}`).tryAcquire()).rejects.toThrow(/migrating.*Cannot find node/);
  await eventually(() => lease.signal.aborted, { withinMs: 30_000 });
  expect(lease.signal.reason.message).toMatch(/renewals failed .*migrating/);
  expect(peer.warnings.join()).not.toContain('HOLDFAST_DEAD_CONNECTION');
});

describe.concurrent('the remedy in the dead-connection warning works', NIGHTLY, () => {
  test('node-redis, if there is no other primary to ask', async ({ expect }) => {
    const kind = 'node-redis 6 createCluster';
    await using cluster = await startCluster({ masters: 1 });
    await using stuck = await openCluster(kind, cluster.ports, { commandTimeoutMs: 1_000 });
    using _ = await silence(cluster);
    await promote(cluster);
    await expect(stuck.holdfast.lock('job').acquire({ waitMs: 100 })).rejects.toThrow();
    expect(await deadConnectionWarning(stuck)).toMatch(new RegExp(`:${cluster.ports[0]}.*rootNodes`));
    await using cured = await openCluster(kind, cluster.ports.slice(1));
    expect(await cured.holdfast.lock('job').use(() => 'held')).toBe('held');
  });

  test('ioredis, if only the connection to one node is dead', async ({ expect }) => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await using proxy = await startProxy(cluster.node(0).server);
    const natMap = { [`127.0.0.1:${cluster.ports[0]}`]: { host: '127.0.0.1', port: proxy.port } };
    const open = (redisOptions: object): ClusterPeer => {
      const seed = { host: '127.0.0.1', port: cluster.node(1).server.port };
      const client = new IoredisCluster([seed], { natMap, redisOptions }).on('error', () => {});
      return peerOn({ client, end: async () => client.disconnect() }, { commandTimeoutMs: 3_000 });
    };
    await using stuck = open({});
    await using cured = open({ socketTimeout: 5_000 });
    for (const { holdfast } of [stuck, cured]) await holdfast.lock(`warm${TAG}`).use(() => {});
    proxy.silence('both', 'drop');
    await expect(stuck.holdfast.lock(`lost${TAG}`).acquire({ waitMs: 100 })).rejects.toThrow();
    await eventually(() => stuck.holdfast.lock(`healthy${ON_SHARD[1]}`).use(() => stuck.warnings.length));
    expect(await deadConnectionWarning(stuck)).toMatch(
      new RegExp(`:${proxy.port}.*redisOptions.socketTimeout`),
    );

    const replaced = new Promise((resolve) => (cured.client as IoredisCluster).once('-node', resolve));
    const call = cured.holdfast.lock(`job${TAG}`).use(() => 'held');
    await replaced;
    proxy.heal();
    expect(await call).toBe('held');
  });
});
