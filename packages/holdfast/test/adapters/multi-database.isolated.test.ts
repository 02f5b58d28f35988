/** Only a private field marks a multi-database client. `latest.yml` runs this file with the latest version. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import * as redis from 'redis';
import { afterAll, beforeAll, expect, onTestFinished, type TestContext, test } from 'vitest';
import { type RedisProcess, startServers } from '../../../testkit/src/index.ts';
import { fromNodeRedis, Holdfast } from '../../src/index.ts';
import { Mutex } from '../../src/integrations/redis-semaphore/index.ts';
import { Redlock } from '../../src/integrations/redlock/index.ts';
import { Redlock as Redlock4 } from '../../src/integrations/redlock4/index.ts';
import { Holdfast as LocksOnly } from '../../src/lock-entry.ts';
import { PATIENT } from '../suites/timeouts.ts';

const CODE = 'HOLDFAST_MULTI_DATABASE';

let servers: RedisProcess[];
beforeAll(async () => {
  servers = await startServers(3, {});
});
afterAll(() => Promise.all(servers.map((one) => one.shutdown())));

function optionsOf(index: number): { url: string } {
  return { url: (servers[index] as RedisProcess).url };
}

const ordinary = (index: number) => redis.createClient(optionsOf(index));
const multi = (index: number) =>
  redis.createMultiDbClient({ databases: [{ options: optionsOf(index) }] }).client;

async function connect(client: object, context: TestContext): Promise<void> {
  const one = client as ReturnType<typeof ordinary>;
  await one.on('error', () => {}).connect();
  context.onTestFinished(() => one.destroy());
}

function warningsOf(holdfast: LocksOnly): string[] {
  const codes: string[] = [];
  holdfast.on('warning', ({ code }) => codes.push(code));
  return codes;
}

test.each<[string, () => LocksOnly]>([
  ['a client', () => new Holdfast(multi(0), { prefix: false })],
  ['a view of a client', () => new Holdfast(multi(0).withTypeMapping({}), { prefix: false })],
  ['a named adapter', () => new Holdfast(fromNodeRedis(multi(0) as never), { prefix: false })],
  ['holdfast/lock', () => new LocksOnly(multi(0), { prefix: false })],
  ['a quorum', () => new Holdfast([ordinary(0), multi(1), multi(2)], { prefix: false })],
  [
    'a cluster',
    () =>
      new Holdfast(redis.createMultiDbCluster({ databases: [{ options: { rootNodes: [] } }] }).client, {
        prefix: false,
      }),
  ],
  [
    'Sentinel',
    () =>
      new Holdfast(
        redis.createMultiDbSentinel({ databases: [{ options: { name: 'main', sentinelRootNodes: [] } }] })
          .client,
        { prefix: false },
      ),
  ],
])('%s gets one warning', async (_, create) => {
  await using holdfast = create();
  const codes = warningsOf(holdfast);
  await nextTurn();
  expect(codes).toEqual([CODE]);
});

test('an ordinary client gets no warning', async () => {
  await using holdfast = new Holdfast(ordinary(0), { prefix: false });
  const codes = warningsOf(holdfast);
  await nextTurn();
  expect(codes).toEqual([]);
});

test('a pool, whose keyPrefix cannot be read, is rejected with the same explanation', () => {
  const { client } = redis.createMultiDbClientPool({ databases: [{ options: optionsOf(0) }] });
  expect(() => new Holdfast(client, { prefix: false })).toThrow(/each process fails over by itself/);
});

test.for<[string, (client: never, name: string) => Promise<unknown>]>([
  ['redlock', (client, name) => new Redlock([client]).acquire([name], 60_000)],
  ['redlock4', async (client, name) => new Redlock4([client]).lock(name, 60_000)],
  ['redis-semaphore', (client, name) => new Mutex(client, name, { refreshInterval: 0 }).acquire()],
])(
  'the objects of %s share one process warning',
  { meta: { warnings: [CODE] } },
  async ([name, acquire], context) => {
    const codes: unknown[] = [];
    const record = (warning: Error & { code?: string }) => codes.push(warning.code);
    process.on('warning', record);
    onTestFinished(() => void process.off('warning', record));
    const client = multi(0);
    await connect(client, context);
    await acquire(client as never, `${name}:1`);
    await acquire(client as never, `${name}:2`);
    expect(codes).toEqual([CODE]);
  },
);

test.concurrent.for([
  ['one client', [multi]],
  ['a minority of a quorum', [multi, ordinary, ordinary]],
  ['a majority of a quorum', [ordinary, multi, multi]],
] as const)(
  'a long wait causes no further warning: %s',
  { tags: ['extended'] },
  async ([name, kinds], context) => {
    const clients = kinds.map((create, index) => create(index));
    await Promise.all(clients.map((one) => connect(one, context)));
    await using holdfast = new Holdfast(clients, { prefix: false, ...PATIENT });
    const codes = warningsOf(holdfast);
    const lease = await holdfast.lock(name).acquire();
    const next = holdfast.lock(name).use(() => 'done');
    // Missing messages are reported after at most 3 s.
    await sleep(3_500);
    await lease.release();
    context.expect(await next).toBe('done');
    context.expect(codes).toEqual([CODE]);
  },
);
