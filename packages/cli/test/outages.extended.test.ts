/** The subcommands while a part of a Cluster or of a Sentinel group is down. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  eventually,
  type RedisProcess,
  startCluster,
  startProxy,
  startSentinel,
  startServer,
  temporaryFolder,
} from '../../testkit/src/index.ts';
import { run, start } from './support/cli.ts';
import { addressOf, instanceIn, NAMES, takeOver, urlOf } from './support/cluster.ts';
import { doctor } from './support/doctor.ts';
import { hasTmux, Terminal } from './support/tmux.ts';

const GATE = { timeout: 180_000 };
const NIGHTLY = { ...GATE, tags: ['nightly'] };
const files = temporaryFolder();

async function expectPartialResults(fail: (server: RedisProcess) => unknown): Promise<void> {
  await using cluster = await startCluster({ replicasPerMaster: 0, requireFullCoverage: false });
  const url = urlOf(cluster);
  const holdfast = instanceIn(cluster);
  for (const name of NAMES) await holdfast.lock(name).acquire();
  await cluster.node(0).server.command('SET', 'lock:stuck{b}', '0b0e7a3c-5f0d-4c55-9d0e-3f1f6f1f2a77');
  expect(JSON.parse((await run(url, ['ls', '--json'])).stdout)).not.toHaveProperty('unreachable');

  const { server } = cluster.node(2);
  await fail(server);
  const partial = async (...args: string[]) => {
    const { code, stdout, stderr } = await run(url, args);
    expect({ args, code, stderr }).toEqual({
      args,
      code: 69,
      stderr: expect.stringContaining(addressOf(server)),
    });
    return args.includes('--json') ? JSON.parse(stdout) : stdout;
  };
  const [table, names, ls, top, audit, report] = await Promise.all([
    partial('ls'),
    partial('ls', '--names', '--json'),
    ...['ls', 'top', 'audit', 'doctor'].map((command) => partial(command, '--json')),
  ]);
  const unreachable = [addressOf(server)];
  const locks = NAMES.slice(0, 2).map((name) => ({ name, held: 1 }));
  expect(table).toMatch(/first.*1\/1.*second.*1\/1/s);
  expect(names).toMatchObject({ names: NAMES.slice(0, 2), unreachable });
  expect(ls).toMatchObject({ locks, unreachable });
  expect(top).toMatchObject({ locks, unreachable });
  expect(audit).toMatchObject({
    complete: false,
    locks: { Holdfast: 2 },
    findings: [{ key: 'lock:stuck{b}' }],
    unreachable,
  });
  const healthy = {
    checks: expect.arrayContaining([expect.objectContaining({ check: 'server', status: 'ok' })]),
  };
  const down = { server: unreachable[0], checks: [{ status: 'bad', found: 'unreachable' }] };
  expect(report).toMatchObject({ nodes: [healthy, healthy, down], missing: [], unreachable });
  // After retries, the message would be that of a timeout.
  expect(await run(url, ['show', NAMES[2]])).toMatchObject({
    code: 69,
    stderr: `holdfast: the shard at ${addressOf(server)} is not responding\n`,
  });
  const released = await run(url, ['release', NAMES[0], '--force']);
  expect(released).toMatchObject({ code: 0, stderr: expect.not.stringContaining('XADD') });
  expect(await run(url, ['run', NAMES[0], '--', 'true'])).toMatchObject({ code: 0 });
}

describe('in a Cluster', () => {
  test('the healthy shards are shown, and a dead one is named', GATE, () =>
    expectPartialResults((server) => server.kill9()),
  );

  test('the healthy shards are shown, and a frozen one is named', NIGHTLY, () =>
    expectPartialResults((server) => server.stop()),
  );

  test('a dead shard is named when it has stopped the whole Cluster', NIGHTLY, async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    await instanceIn(cluster).lock(NAMES[0]).acquire();
    const { server } = cluster.node(2);
    await server.kill9();
    for (const i of [0, 1])
      await cluster.node(i).server.command('CONFIG', 'SET', 'cluster-node-timeout', 1_000);
    await eventually(async () =>
      /state:fail/.test(String(await cluster.node(0).server.command('CLUSTER', 'INFO'))),
    );
    for (const command of ['ls', 'top', 'audit', 'doctor']) {
      const { code, stdout, stderr } = await run(urlOf(cluster), [command, '--json']);
      expect(stderr).toContain(addressOf(server));
      expect(command === 'doctor' ? stdout : stderr).toContain('CLUSTERDOWN');
      expect(code).toBe(69);
    }
    expect(await run(urlOf(cluster), ['run', 'job', '--no-wait', '--', 'true'])).toMatchObject({ code: 69 });
  });

  test('a dead shard does not fail the listing of a quorum that has its majority', NIGHTLY, async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0, requireFullCoverage: false });
    await using second = await startServer();
    await using third = await startServer();
    await cluster.node(2).server.kill9();
    const quorum = [urlOf(cluster).split(',')[0], second.url, third.url].join(',');
    const { code, stdout } = await run('', ['ls', '--json', '--quorum', quorum]);
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).not.toHaveProperty('unreachable');
  });

  test('a wrong password is not taken for an outage', NIGHTLY, async () => {
    await using cluster = await startCluster({ replicasPerMaster: 0 });
    expect(await run(urlOf(cluster).replace('://', '://app:wrong@'), ['ls'])).toMatchObject({ code: 77 });
  });

  test(
    'run keeps its job when a replica replaces a frozen primary, which doctor names',
    NIGHTLY,
    async () => {
      await using cluster = await startCluster();
      const [primary, replica] = [cluster.node(0).server, cluster.node(3).server];
      const file = join(files, String(primary.port));
      const script = `touch ${file}; until [ -s ${file} ]; do sleep 0.2; done`;
      const job = start(urlOf(cluster), ['run', NAMES[0], '--shell', '--', script]);
      await eventually(async () => existsSync(file) && String(await replica.command('KEYS', 'first*')), {
        withinMs: 30_000,
      });
      primary.stop();
      await takeOver(replica);
      const expiry = async () => Date.now() + Number(await replica.command('PTTL', NAMES[0]));
      const before = await expiry();
      await eventually(async () => (await expiry()) > before + 5_000, {
        withinMs: 40_000,
        what: 'a renewal',
      });
      writeFileSync(file, 'done');
      expect(await job.ended).toMatchObject({ code: 0 });
      expect(await replica.command('EXISTS', NAMES[0])).toBe(0);

      await replica.command('CONFIG', 'SET', 'cluster-node-timeout', 5_000);
      await eventually(async () => /fail/.test(String(await replica.command('CLUSTER', 'NODES'))), {
        withinMs: 30_000,
      });
      expect((await doctor(urlOf(cluster))).checks).toMatchObject({
        nodes: { status: 'warn', found: `no reply from ${addressOf(primary)}` },
        locks: { status: 'ok' },
      });
    },
  );

  test.runIf(hasTmux('top in a Cluster'))(
    'top follows failovers, an outage and a new shard',
    NIGHTLY,
    async () => {
      await using cluster = await startCluster({ requireFullCoverage: false });
      const holdfast = instanceIn(cluster);
      for (const name of NAMES) await holdfast.lock(name).acquire();
      const terminal = new Terminal('outages');
      onTestFinished(() => terminal.close());
      terminal.holdfast(urlOf({ ports: cluster.ports.slice(0, 1) }), 'top');
      const showsAll = (count: number) =>
        terminal.shows(new RegExp(`${count} held, 0 waiting, sorted by WAITING\n\n`));
      await showsAll(3);

      await cluster.failover(cluster.node(3));
      await holdfast.lock('planned{b}').acquire();
      await showsAll(4);

      await using server = await startServer({ lines: ['cluster-enabled yes'] });
      cluster.nodes.push({ server, id: String(await server.command('CLUSTER', 'MYID')) });
      for (const port of cluster.ports.slice(0, 6))
        await server.command('CLUSTER', 'MEET', '127.0.0.1', port);
      await cluster.settled();
      await cluster.migrateSlot(Number(await server.command('CLUSTER', 'KEYSLOT', 'new')), 6);
      await holdfast.lock('new').acquire();
      await showsAll(5);

      const frozen = cluster.node(2).server;
      frozen.stop();
      await terminal.shows(new RegExp(`4 held.*incomplete\n.*${addressOf(frozen)}`));
      await takeOver(cluster.node(5).server);
      await showsAll(5);
    },
  );
});

test('every subcommand gets past a frozen first Sentinel, which doctor names', GATE, async () => {
  await using group = await startSentinel({ replicas: 0, sentinels: 1 });
  await using frozen = await startServer({ sentinel: true });
  frozen.stop();
  const url = `redis-sentinel://${[frozen, ...group.sentinels].map(addressOf).join(',')}/${group.masterName}`;
  await group.master.command('SET', 'stuck', 'another holder', 'EX', 600);
  const lines = [
    'run job --no-wait -- true',
    'ls',
    'top --once',
    'show job',
    'audit',
    'limit api 2',
    'release stuck --force',
  ];
  const ui = start(url, ['ui', '--port', '0']);
  onTestFinished(() => void ui.child.kill());
  const [report, ...results] = await Promise.all([
    doctor(url),
    ...lines.map((line) => run(url, line.split(' '))),
  ]);
  expect(results).toMatchObject(lines.map(() => ({ code: 0 })));
  expect(report).toMatchObject({
    code: 0,
    checks: { sentinels: { status: 'warn', found: `no reply from ${addressOf(frozen)}` } },
  });
  await eventually(() => ui.text.stdout.includes('#token='));
});

test.for(['Sentinel', 'Cluster'])('%s hosts that are all slow are not skipped', NIGHTLY, async (kind) => {
  await using group = await (kind === 'Cluster'
    ? startCluster({ replicasPerMaster: 0 })
    : startSentinel({ replicas: 0, sentinels: 1 }));
  const host = 'sentinels' in group ? (group.sentinels[0] as RedisProcess) : group.node(0).server;
  await using first = await startProxy(host);
  await using second = await startProxy(host);
  // The first command takes two round trips, including the handshake.
  for (const proxy of [first, second]) proxy.delay({ downMs: 800 });
  const hosts = `127.0.0.1:${first.port},127.0.0.1:${second.port}`;
  const url =
    'sentinels' in group ? `redis-sentinel://${hosts}/${group.masterName}` : `redis-cluster://${hosts}`;
  expect(await run(url, ['run', 'job', '--no-wait', '--', 'true'])).toMatchObject({ code: 0, stderr: '' });
});
