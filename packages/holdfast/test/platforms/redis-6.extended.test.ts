/** Redis 6.0 and 6.2 beyond the contract: drop-ins, ACL rules, a Cluster, and failovers between versions. */
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually, freePort, olderServers, startCluster, startServer } from '../../../testkit/src/index.ts';
import { readMembers } from '../../src/admin/members.ts';
import { fromIoredis, Holdfast } from '../../src/index.ts';
import { readSnapshot } from '../../src/integrations/ui/snapshot.ts';
import { OURS, useWorlds } from '../integrations/drop-ins/support.ts';
import { clients, clusters, glideCluster } from '../suites/clients.ts';
import { glide } from '../suites/glide.ts';

const LONG = { ttlMs: 600_000, waitMs: 45_000, commandTimeoutMs: 30_000 };
const PATIENT = { withinMs: 45_000 };
const { servers: binaries, missing } = await olderServers();

for (const { what, why } of missing) test.skip(`NOT RUN: ${what}: ${why}`, () => {});

const KINDS = [
  (one: Holdfast, name: string) => one.lock(`${name}:lock`),
  (one: Holdfast, name: string) => one.semaphore(`${name}:seats`, { limit: 1, slots: true }),
  (one: Holdfast, name: string) => one.readWrite(`${name}:sides`).write,
];

/**
 * Each node of a Redis 6.0 Cluster lists the slots in an order of its own. If no two orders agree, GLIDE
 * retries for about 2.5 s before it accepts one, which can exceed its default `connectionTimeout`.
 */
const CLUSTERS: typeof clusters = {
  ...clusters,
  ...(glide && {
    'GLIDE cluster': (ports) => glideCluster(ports, { advancedConfiguration: { connectionTimeout: 10_000 } }),
  }),
};

async function queueLength(one: Holdfast, name: string): Promise<number> {
  const states = await Promise.all([
    one.inspect(`${name}:lock`),
    one.semaphore(`${name}:seats`, { limit: 1 }).inspect(),
    one.readWrite(`${name}:sides`).inspect(),
  ]);
  return Math.max(...states.map((state) => state.queueLength));
}

/** Passes a lease of each kind from one instance to a waiter in another. Resolves with the warnings. */
async function handOff(name: string, first: object, second: object): Promise<string[]> {
  await using one = new Holdfast(first as Redis, { ...LONG, prefix: 'lock' });
  await using two = new Holdfast(second as Redis, { ...LONG, prefix: 'lock' });
  const warnings = new Set<string>();
  for (const its of [one, two]) its.on('warning', ({ code }) => warnings.add(code));
  for (const kind of KINDS) {
    const lease = await kind(one, name).acquire();
    expect(await kind(two, name).tryAcquire()).toBeUndefined();
    const waiting = kind(two, name).acquire();
    await eventually(async () => warnings.size > 0 || (await queueLength(one, name)) === 1, PATIENT);
    expect(await lease.renew()).toBe('renewed');
    expect(await lease.release()).toBe('released');
    await using next = await waiting;
    expect(next.fencingToken).toBeGreaterThan(lease.fencingToken);
  }
  return [...warnings];
}

function connect(port: number, options: object = {}): Redis {
  const client = new Redis({ host: '127.0.0.1', port, ...options }).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

describe.each(binaries)('$label', (binary) => {
  const newWorld = useWorlds({ binary });

  test.for([1, 3])('the drop-ins use leases on %i servers', async (serverCount) => {
    await using world = await newWorld(serverCount);
    const redlock = new OURS.redlock.default(world.clients, { retryCount: 0 });
    const lock = await redlock.acquire(['a', 'b'], LONG.ttlMs);
    expect(lock.value).toMatch(/^hf1-/);
    await expect(redlock.acquire(['b'], LONG.ttlMs)).rejects.toThrow('quorum');
    await (await lock.extend(LONG.ttlMs)).release();
    await (await (await new OURS.redlock4(world.clients).lock('b', LONG.ttlMs)).extend(LONG.ttlMs)).unlock();

    const target = serverCount === 1 ? world.redis : world.clients;
    for (const [type, ...args] of [['Mutex'], ['Semaphore', 1], ['MultiSemaphore', 3, 2]]) {
      const Type = OURS.semaphore[`${serverCount === 1 ? '' : 'Redlock'}${type}`];
      const create = (options?: object) =>
        new Type(target, type, ...args, { acquireAttemptsLimit: 1, lockTimeout: LONG.ttlMs, ...options });
      const holder = create({ refreshInterval: 0 });
      await holder.acquire();
      expect(await create().tryAcquire()).toBe(false);
      const heir = create({ identifier: holder.identifier, acquiredExternally: true });
      await heir.acquire();
      await heir.release();
      await world.idle();
      const next = create();
      expect(await next.tryAcquire()).toBe(true);
      await next.release();
    }
  });

  test('the ACL rule in docs/operations/permissions.md is sufficient', async () => {
    const page = readFileSync(new URL('../../../../docs/operations/permissions.md', import.meta.url), 'utf8');
    const rule = page.match(/^ACL SETUSER app .*/gm)?.[binary.version.startsWith('6.0') ? 1 : 0] ?? '';
    const server = await startServer({ binary });
    onTestFinished(() => server.shutdown());
    await server.command('ACL', ...rule.split(' ').slice(1));
    // The client's own CLIENT commands are optional, but their refusal would be logged.
    const quiet = { disableClientInfo: true, maintNotifications: 'disabled' } as const;
    const login = { username: 'app', password: 'password', ...quiet };
    expect(await handOff('acl', connect(server.port, login), connect(server.port, login))).toEqual([]);
    expect(await server.command('ACL', 'LOG')).toEqual([]);
  });

  test('every client hands off by message', async () => {
    const server = await startServer({ binary });
    onTestFinished(() => server.shutdown());
    for (const [name, make] of Object.entries(clients)) {
      const [one, two] = [await make({ port: server.port }), await make({ port: server.port })];
      const warnings = await handOff(name, one.client, two.client).finally(() =>
        Promise.all([one.end(), two.end()]),
      );
      expect({ name, warnings }).toEqual({ name, warnings: [] });
    }
  });

  test('the dashboard reads every kind', async () => {
    await using server = await startServer({ binary });
    const client = connect(server.port);
    await using holdfast = new Holdfast(client, { prefix: false, ...LONG });
    const leases = await Promise.all(KINDS.map((kind) => kind(holdfast, 'seen').acquire()));
    const { locks } = await readSnapshot(
      fromIoredis(client),
      leases.map(({ name }) => name),
    );
    expect([...locks.values()]).toMatchObject(
      leases.map(({ fencingToken }) => ({ leases: [{ fencingToken }] })),
    );
    for (const { name } of leases.slice(1)) {
      const { rows } = await readMembers(fromIoredis(client), { key: name, kind: 'leases' });
      expect(rows, name).toHaveLength(1);
    }
  });

  test('a Cluster works with every client, by polling', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0, server: { binary } });
    onTestFinished(() => cluster.shutdown());
    for (const [name, make] of Object.entries(CLUSTERS)) {
      const [one, two] = [await make(cluster.ports), await make(cluster.ports)];
      const warnings = await handOff(name, one.client, two.client).finally(() =>
        Promise.all([one.end(), two.end()]),
      );
      expect(['HOLDFAST_NO_MESSAGES', 'HOLDFAST_NO_PUBLISH']).toEqual(expect.arrayContaining(warnings));
    }
  });

  test('an instance keeps working when its address leads to another version, and back', async () => {
    const port = await freePort();
    const client = connect(port, { retryStrategy: () => 20, maxRetriesPerRequest: null });
    await using holdfast = new Holdfast(client, { prefix: false, ...LONG });
    for (const options of [{}, { binary }, {}]) {
      await using server = await startServer({ ...options, port });
      expect(await client.info('server')).toContain(server.binary.version);
      const leases = await Promise.all(KINDS.map((kind) => kind(holdfast, 'moved').acquire()));
      expect(await Promise.all(leases.map((lease) => lease.release()))).toEqual(KINDS.map(() => 'released'));
    }
  });
});
