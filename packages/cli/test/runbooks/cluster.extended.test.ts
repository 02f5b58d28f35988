// @module-tag nightly
/** The procedures of operating.md for a Cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { clusters, type Made } from '../../../holdfast/test/suites/clients.ts';
import { type Cluster, eventually, keySlot, startCluster, startServer } from '../../../testkit/src/index.ts';
import { Application } from './application.ts';
import { hasTools, run, type Variables } from './page.ts';

/** How long the page lets a node redirect clients before it is stopped. */
const REDIRECT_MS = 10_000;
const POLLING = { withinMs: 60_000, everyMs: 500 };
const CLIENTS = { 'ioredis 6': 'ioredis 6 Cluster', 'node-redis 6': 'node-redis 6 createCluster' };

const startOn = ({ ports }: Cluster): Promise<Application> =>
  Application.start((client) => clusters[CLIENTS[client]]?.(ports) as Promise<Made>);

const isKnownToAll = async (variables: Variables): Promise<boolean> =>
  !(await run('ask every node', variables)).includes('Unknown node');

describe('a Cluster', { skip: !hasTools(), concurrent: true, timeout: 400_000 }, () => {
  test('a failover costs no lease and no call', async () => {
    await using cluster = await startCluster({ nodeTimeoutMs: 15_000 });
    await using application = await startOn(cluster);
    const old = cluster.node(0).server;
    const variables = { REPLICA: cluster.node(cluster.masters).server.url };
    expect(await run('promote', variables)).toBe('OK');
    const promoted = new RegExp(`role:master.*port=${old.port},state=online`, 's');
    await eventually(async () => promoted.test(await run('check the promotion', variables)), POLLING);
    await sleep(REDIRECT_MS);
    await old.shutdown();
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });

  test('adding a shard and removing another costs no lease and no call', async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0, nodeTimeoutMs: 15_000 });
    await using added = await startServer({ lines: ['cluster-enabled yes'] });
    await using replica = await startServer({ lines: ['cluster-enabled yes'] });
    await using application = await startOn(cluster);
    const removed = cluster.node(0);
    const variables = {
      NODE: `127.0.0.1:${cluster.ports[1]}`,
      NEW: `127.0.0.1:${added.port}`,
      ID: removed.id,
    };
    const checkShows = (text: RegExp) =>
      eventually(async () => text.test(await run('check the Cluster', variables)), POLLING);

    await run('add the node', variables);
    await checkShows(new RegExp(variables.NEW));
    const ID = String(await added.command('CLUSTER', 'MYID'));
    await eventually(() => isKnownToAll({ ...variables, ID }), POLLING);
    await run('add its replica', { ...variables, NEW_REPLICA: `127.0.0.1:${replica.port}`, ID });
    await checkShows(new RegExp(`replicates ${ID}`));
    await eventually(
      async () => String(await replica.command('INFO', 'replication')).includes('master_link_status:up'),
      POLLING,
    );
    await run('fill the shard', variables);
    expect(await added.command('KEYS', 'lock:long*')).not.toEqual([]);
    await checkShows(/All nodes agree/);

    await run('empty the shard', variables);
    await checkShows(new RegExp(`${removed.id} .*\\n +slots: \\(0 slots\\)`));
    await sleep(REDIRECT_MS);
    await run('remove the node', variables);
    await removed.server.shutdown();
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });

  test('a node that does not know the new shard is found, although the Cluster passes its check', async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await using added = await startServer({ lines: ['cluster-enabled yes'] });
    const ID = String(await added.command('CLUSTER', 'MYID'));
    const variables = { NODE: `127.0.0.1:${cluster.ports[0]}`, NEW: `127.0.0.1:${added.port}`, ID };
    await run('add the node', variables);
    await eventually(async () => (await run('check the Cluster', variables)).includes(ID), POLLING);
    await eventually(() => isKnownToAll(variables), POLLING);
    await cluster.node(2).server.command('CLUSTER', 'FORGET', ID);
    expect(await run('check the Cluster', variables)).toContain(ID);
    expect(await isKnownToAll(variables)).toBe(false);
  });

  test('fixing a slot that was left migrating lets the waiting calls through', async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await using application = await startOn(cluster);
    const variables = { NODE: `127.0.0.1:${cluster.ports[0]}` };
    await cluster.startMigration(keySlot('{b}'), 1);
    await sleep(2_000);
    await expect(run('check the Cluster', variables)).rejects.toThrow(/migrating state/);
    await run('fix the slot', variables);
    expect(await application.faultsAfterOneTtl()).toEqual([]);
    await run('check the Cluster', variables);
  });
});
