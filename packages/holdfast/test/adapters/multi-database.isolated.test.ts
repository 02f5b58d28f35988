/** Only a private field marks a multi-database client. `latest.yml` runs this file with the latest version. */
import * as redis from 'redis';
import { expect, test } from 'vitest';
import { fromNodeRedis, Holdfast } from '../../src/index.ts';
import { Mutex } from '../../src/integrations/redis-semaphore/index.ts';
import { Redlock } from '../../src/integrations/redlock/index.ts';
import { Redlock as Redlock4 } from '../../src/integrations/redlock4/index.ts';
import { Holdfast as LocksOnly } from '../../src/lock-entry.ts';

const OPTIONS = { prefix: 'lock' };

// No client of this file connects.
const only = <Options>(options: Options) => ({ databases: [{ options }] });
const multi = () => redis.createMultiDbClient(only({})).client;
const sentinel = () => redis.createMultiDbSentinel(only({ name: 'main', sentinelRootNodes: [] })).client;

test.each<[string, () => unknown]>([
  ['a client', () => new Holdfast(multi(), OPTIONS)],
  ['a view of a client', () => new Holdfast(multi().withTypeMapping({}), OPTIONS)],
  ['a named adapter', () => fromNodeRedis(multi() as never)],
  ['holdfast/lock', () => new LocksOnly(multi(), OPTIONS)],
  ['a quorum', () => new Holdfast([redis.createClient(), redis.createClient(), multi()], OPTIONS)],
  ['a pool', () => new Holdfast(redis.createMultiDbClientPool(only({})).client, OPTIONS)],
  ['a cluster', () => new Holdfast(redis.createMultiDbCluster(only({ rootNodes: [] })).client, OPTIONS)],
  ['Sentinel', () => new Holdfast(sentinel(), OPTIONS)],
  ['redlock', () => new Redlock([multi() as never]).acquire(['job'], 60_000)],
  ['redlock4', () => new Redlock4([multi() as never]).lock('job', 60_000)],
  ['redis-semaphore', () => new Mutex(multi() as never, 'job').acquire()],
])('%s with several databases is rejected', async (_, use) => {
  await expect(async () => await use()).rejects.toMatchObject({
    code: 'ERR_HOLDFAST_CLIENT',
    message: expect.stringContaining('each process fails over by itself'),
  });
});
