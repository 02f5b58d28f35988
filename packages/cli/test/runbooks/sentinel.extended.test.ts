// @module-tag nightly
/** The procedures of operating.md for Sentinel. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { type Made, sentinels } from '../../../holdfast/test/suites/clients.ts';
import {
  eventually,
  listServers,
  olderServers,
  type RedisProcess,
  type SentinelGroup,
  type SentinelOptions,
  startSentinel,
  startServer,
} from '../../../testkit/src/index.ts';
import { roleOf } from '../../../testkit/src/replica.ts';
import { Application, type Connect } from './application.ts';
import { codeOf, hasTools, run, shell, type Variables } from './page.ts';

// Not concurrent: node-redis blocks the event loop for each new connection, which would stall the other tests.
const OPTIONS = { skip: !hasTools(), timeout: 300_000 };
const POLLING = { withinMs: 60_000, everyMs: 250 };
const CLIENTS = { 'ioredis 6': 'ioredis 6 with Sentinel', 'node-redis 6': 'node-redis 6 createSentinel' };

const lists = [await listServers(), await olderServers()];
const binaries = lists.flatMap(({ servers }) => servers);
const before62 = binaries.filter(({ version }) => version.startsWith('6.0.'));
for (const { what, why } of lists.flatMap(({ missing }) => missing))
  test.skip(`NOT RUN: ${what}: ${why}`, () => {});

/** Restores Sentinel's default timing, which the test kit shortens. */
async function startGroup(options: SentinelOptions = {}): Promise<SentinelGroup> {
  const group = await startSentinel({ downAfterMs: 30_000, ...options });
  for (const sentinel of group.sentinels) {
    await sentinel.command('SENTINEL', 'SET', group.masterName, 'failover-timeout', 180_000);
    if (!sentinel.binary.version.startsWith('6.'))
      await sentinel.command('SENTINEL', 'DEBUG', 'PUBLISH-PERIOD', 2_000, 'INFO-PERIOD', 10_000);
  }
  return group;
}

function connectTo(group: SentinelGroup, ports = group.sentinelPorts): Connect {
  return (client) => sentinels[CLIENTS[client]]?.(group.masterName, ports) as Promise<Made>;
}

function variablesOf(group: SentinelGroup, sentinel = group.sentinels.at(-1) as RedisProcess): Variables {
  return { NAME: group.masterName, SENTINEL: sentinel.url, OLD: group.master.url };
}

async function agreedPrimary(group: SentinelGroup): Promise<{ HOST: string; PORT: string }> {
  const address = await eventually(async () => {
    const named = await Promise.all(
      group.sentinels.map((one) => run('ask for the primary', variablesOf(group, one))),
    );
    return new Set(named).size === 1 ? named[0] : undefined;
  }, POLLING);
  const [HOST = '', PORT = ''] = address.split('\n');
  return { HOST, PORT };
}

const overlaps = (faults: string[]): string[] => faults.filter((fault) => fault.startsWith('overlap'));

describe('a planned failover', OPTIONS, () => {
  test.for(binaries)('costs no lease and no call on $label', async (binary) => {
    // Sentinel takes longer with two replicas. The other tests have one.
    const replicas = 2;
    await using group = await startGroup({ replicas, server: { binary } });
    await using application = await Application.start(connectTo(group));
    const variables = variablesOf(group);
    expect((await run('check replicas', variables)).match(/state=online/g)).toHaveLength(replicas);
    if (before62.includes(binary)) {
      await run('stop and fail over', { ...variables, SERVER_PID: String(group.master.pid) });
      await group.failedOver(group.master.port);
      const { HOST, PORT } = await agreedPrimary(group);
      appendFileSync(join(group.master.dir, 'server.conf'), `replicaof ${HOST} ${PORT}\n`);
      await group.master.start();
    } else {
      expect(await run('failover.sh', variables)).toContain('Done');
    }
    // Before the restart, which would move clients that the script has left behind.
    expect(await application.faultsAfterOneTtl()).toEqual([]);
    await group.master.restart();
    expect(await roleOf(group.master)).toBe('slave');
    await group.agreed();
  });

  test('costs no lease and no call with min-replicas-to-write and impatient Sentinels', async () => {
    await using group = await startGroup({
      downAfterMs: 3_000,
      server: { lines: ['min-replicas-to-write 1'] },
    });
    await using application = await Application.start(connectTo(group));
    await run('require no replicas', { REPLICA: group.replica.url });
    expect(await run('failover.sh', variablesOf(group))).toContain('Done');
    await group.master.shutdown();
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });

  test('by SENTINEL FAILOVER alone gives a lock two holders, which the witness sees', async () => {
    await using group = await startGroup();
    await using application = await Application.start(connectTo(group));
    await group.failover();
    await group.agreed(60_000);
    const faults = await application.faultsAfterOneTtl();
    expect(overlaps(faults)).not.toEqual([]);
    expect(faults.join()).toContain('LeaseLostError');
  });
});

describe('a failover that fails', OPTIONS, () => {
  async function setPriority(group: SentinelGroup, priority: number): Promise<void> {
    await group.replica.command('CONFIG', 'SET', 'replica-priority', priority);
    const known = async () =>
      String(await group.sentinels.at(-1)?.command('SENTINEL', 'REPLICAS', group.masterName));
    await eventually(async () => (await known()).includes(`slave-priority,${priority},`), POLLING);
  }

  async function recover(group: SentinelGroup): Promise<void> {
    const variables = variablesOf(group);
    await run('end the failover', variables);
    const primary = await agreedPrimary(group);
    if (Number(primary.PORT) !== group.master.port) await run('demote', { ...variables, ...primary });
    expect(await run('unpause', variables)).toBe('OK');
  }

  test('changes nothing if a variable is wrong, or if Sentinel finds no replica', async () => {
    await using group = await startGroup();
    await using application = await Application.start(connectTo(group));
    const failOver = (wrong?: Variables) => run('failover.sh', { ...variablesOf(group), ...wrong });
    await expect(failOver({ OLD: group.replica.url })).rejects.toThrow('OLD is not the primary');
    await expect(failOver({ NAME: 'typo' })).rejects.toThrow('No such master');
    await setPriority(group, 0);
    await expect(failOver()).rejects.toThrow('Backed out: no replica');
    expect(await application.faultsAfterOneTtl()).toEqual([]);
    expect(await group.currentMasterPort()).toBe(group.master.port);
  });

  test('backs out in time for the leases if a replica is behind', async () => {
    await using group = await startGroup({ replicas: 2 });
    await using application = await Application.start(connectTo(group));
    group.servers[2]?.stop();
    await group.master.command('SET', 'unreplicated', 1);
    await expect(run('failover.sh', variablesOf(group))).rejects.toThrow('Backed out: a replica is behind');
    expect(await application.faultsAfterOneTtl()).toEqual([]);
    expect(await group.currentMasterPort()).toBe(group.master.port);
  });

  test('is undone by hand, without an overlap, if the promotion is stuck', async () => {
    await using group = await startGroup();
    await using application = await Application.start(connectTo(group));
    await group.replica.command('ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
    await expect(run('failover.sh', variablesOf(group))).rejects.toThrow('still paused');
    await recover(group);
    const state = await group.sentinels.at(-1)?.command('SENTINEL', 'MASTER', group.masterName);
    expect(String(state)).not.toContain('failover_in_progress');
    expect(await group.master.command('SET', 'writable', 1)).toBe('OK');
    expect(overlaps(await application.faultsAfterOneTtl())).toEqual([]);
  });

  test('is finished by hand, without an overlap, if the script ends after the promotion', async () => {
    await using group = await startGroup();
    await using application = await Application.start(connectTo(group));
    await shell(codeOf('failover.sh').replace(/old REPLICAOF.*/s, ''), variablesOf(group));
    expect(await roleOf(group.master)).toBe('master');
    await recover(group);
    expect(await roleOf(group.master)).toBe('slave');
    expect(overlaps(await application.faultsAfterOneTtl())).toEqual([]);
  });

  test.for(['wait_for caught_up', 'old REPLICAOF'])(
    'causes no overlap if the script ends before %s, and nobody steps in',
    async (line) => {
      await using group = await startGroup();
      await using application = await Application.start(connectTo(group));
      const script = codeOf('failover.sh');
      expect(script).toContain(line);
      await shell(script.slice(0, script.indexOf(line)), variablesOf(group));
      await sleep(60_000);
      await group.agreed(60_000);
      expect(overlaps(await application.faultsAfterOneTtl())).toEqual([]);
    },
  );

  test.for(before62)('is repeated, without an overlap, if Sentinel refuses on $label', async (binary) => {
    await using group = await startGroup({ server: { binary } });
    await using application = await Application.start(connectTo(group));
    const variables = { ...variablesOf(group), SERVER_PID: String(group.master.pid) };
    await setPriority(group, 0);
    await expect(run('stop and fail over', variables)).rejects.toThrow('NOGOODSLAVE');
    await setPriority(group, 100);
    expect(await shell(codeOf('stop and fail over').replace(/.*&&/s, ''), variables)).toBe('OK');
    expect(overlaps(await application.faultsAfterOneTtl())).toEqual([]);
  });
});

test('replacing all Sentinels costs no lease and no call, nor does the next failover', OPTIONS, async () => {
  await using group = await startGroup();
  await using application = await Application.start(connectTo(group));
  const old = [...group.sentinels];
  const countsAll = (sentinel: RedisProcess) =>
    eventually(async () => {
      const reply = await run('count Sentinels', variablesOf(group, sentinel));
      return reply.startsWith(`OK ${group.sentinels.length} usable`);
    }, POLLING);

  const lines = [`sentinel monitor ${group.masterName} 127.0.0.1 ${group.master.port} 2`];
  for (const _ of old) {
    group.sentinels.push(await startServer({ sentinel: true, lines }));
    for (const sentinel of group.sentinels) await countsAll(sentinel);
  }
  await application.deploy(connectTo(group, group.sentinelPorts.slice(old.length)));
  for (const _ of old) {
    await group.sentinels.shift()?.shutdown();
    for (const sentinel of group.sentinels) {
      expect(await run('forget Sentinels', variablesOf(group, sentinel))).toBe('1');
      await countsAll(sentinel);
    }
  }
  await eventually(
    async () => String(await group.sentinels.at(-1)?.command('INFO')).includes('slaves=1'),
    POLLING,
  );
  expect(await run('failover.sh', variablesOf(group))).toContain('Done');
  expect(await application.faultsAfterOneTtl()).toEqual([]);
});
