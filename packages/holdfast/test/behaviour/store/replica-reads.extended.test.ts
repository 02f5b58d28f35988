/** A Cluster client that reads from a replica, which is behind. */
import { Cluster } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { eventually, startCluster } from '../../../../testkit/src/index.ts';
import { internalsOf } from '../../../src/holdfast-locks.ts';
import { Holdfast } from '../../../src/index.ts';

test('forceRelease and deadlock notes read from the master', async () => {
  const cluster = await startCluster({ masters: 1 });
  onTestFinished(() => cluster.shutdown());
  const client = new Cluster([{ host: '127.0.0.1', port: cluster.ports[0] ?? 0 }], { scaleReads: 'slave' });
  onTestFinished(() => client.disconnect());
  await client.get('job');
  await eventually(() => client.nodes('slave').length > 0);
  await cluster.nodes[1]?.server.command('CLIENT', 'PAUSE', 600_000, 'WRITE');

  await using holdfast = new Holdfast(client, { prefix: false, ttlMs: 600_000, commandTimeoutMs: 30_000 });
  await holdfast.lock('job').acquire();
  expect(await client.get('job')).toBeNull();
  expect(await holdfast.lock('job').forceRelease()).toBe('released');

  const { session } = internalsOf(holdfast).context;
  await session.store.waits?.note('digest', 'waits', 600_000, session.limits());
  expect(await session.store.waits?.noted('digest', session.limits())).toBe('waits');
});
