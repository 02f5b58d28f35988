/** `holdfast doctor` against well-configured and misconfigured servers. */
import { randomUUID } from 'node:crypto';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import {
  canShiftClock,
  type RedisProcess,
  startCluster,
  startReplica,
  startServer,
} from '../../testkit/src/index.ts';
import type { Finding } from '../src/audit/finding.ts';
import { databaseCheck, permissionsCheck, probePermissions } from '../src/doctor/permissions.ts';
import { run } from './support/cli.ts';
import { doctor } from './support/doctor.ts';

const servers: RedisProcess[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.shutdown()));
});
async function started(...args: Parameters<typeof startServer>): Promise<RedisProcess> {
  const server = await startServer(...args);
  servers.push(server);
  return server;
}

test('passes a well-configured server', async () => {
  const { url, binary } = await started({ appendonly: true });
  const { code, checks, missing } = await doctor(url);
  expect(code).toBe(0);
  expect(missing).toEqual([]);
  expect(Object.fromEntries(Object.values(checks).map(({ check, status }) => [check, status]))).toEqual({
    server: 'ok',
    capabilities: 'ok',
    memory: 'ok',
    persistence: 'ok',
    replicas: 'ok',
    encryption: 'ok',
    'round trip': 'ok',
    clocks: 'ok',
    rights: 'ok',
    locks: 'ok',
  });
  expect(checks.server?.found).toBe(binary.label);
  for (const { means, found } of Object.values(checks))
    expect(Math.min(means.length, found.length)).toBeGreaterThan(1);
});

test('fails an evicting policy, and warns about missing persistence', { tags: ['extended'] }, async () => {
  const { url } = await started({ args: ['--maxmemory', '64mb', '--maxmemory-policy', 'volatile-lru'] });
  const { code, checks } = await doctor(url);
  expect(code).toBe(1);
  expect(checks.memory).toMatchObject({ status: 'bad', found: expect.stringContaining('volatile-lru') });
  expect(checks.memory?.means).toContain('noeviction');
  expect(checks.persistence).toMatchObject({ status: 'warn', found: 'none' });
});

test('warns near maxmemory, and fails above it', { tags: ['extended'] }, async () => {
  const server = await started({ args: ['--maxmemory', '200mb'] });
  await server.command('SETRANGE', 'big', '20000000', 'x');
  const info = String(await server.command('INFO', 'memory'));
  const used = Number(/used_memory:(\d+)/.exec(info)?.[1]);
  await server.command('CONFIG', 'SET', 'maxmemory', String(Math.round(used * 1.05)));
  const nearly = await doctor(server.url);
  expect(nearly.checks.memory).toMatchObject({ status: 'warn', found: expect.stringMatching(/9\d % used/) });
  await server.command('CONFIG', 'SET', 'maxmemory', '1mb');
  const { code, checks } = await doctor(server.url);
  expect(code).toBe(1);
  expect(checks.memory).toMatchObject({ status: 'bad', found: expect.stringContaining('OOM') });
  expect(checks.memory?.means).toMatch(/^locks cannot be acquired; the server is out of memory/);
});

test('fails when min-replicas-to-write is not met', { tags: ['extended'] }, async () => {
  const { url } = await started({ args: ['--min-replicas-to-write', '1'] });
  expect((await doctor(url)).checks.replicas).toMatchObject({
    status: 'bad',
    means: expect.stringContaining('min-replicas-to-write'),
  });
});

test('tests locks in a Cluster, and does not recommend minReplicas there', {
  tags: ['extended'],
  timeout: 120_000,
}, async () => {
  const cluster = await startCluster({ replicasPerMaster: 1 });
  try {
    const { checks } = await doctor(`redis-cluster://127.0.0.1:${cluster.ports[0]}`);
    expect(checks.replicas?.means).toContain('min-replicas-to-write');
    expect(checks.replicas?.means).not.toContain('minReplicas');
    expect(checks.locks?.status).toBe('ok');
  } finally {
    await cluster.shutdown();
  }
});

test('warns when a prefixed name collides with an unprefixed one', { tags: ['extended'] }, async () => {
  const { url } = await started();
  const redis = new Redis(url);
  const [plain, app, other] = [undefined, 'app', 'other'].map(
    (prefix) => new Holdfast(redis, { prefix: prefix ?? false }),
  );
  await other?.lock('n').use(() => {});
  await plain?.lock('app:n').use(() => {});
  expect((await doctor(url)).checks.names).toBe(undefined);
  await app?.lock('n').use(() => {});
  const { names } = (await doctor(url)).checks;
  expect(names).toMatchObject({
    status: 'warn',
    found: 'app:n is used without a prefix and with the prefix app',
  });
  await Promise.all([plain, app, other].map((one) => one?.close()));
  redis.disconnect();
});

test('warns about a master with replicas, and fails a replica', { tags: ['extended'] }, async () => {
  const master = await started();
  const replica = await startReplica(master);
  servers.push(replica);
  expect((await doctor(master.url)).checks.replicas).toMatchObject({
    status: 'warn',
    found: expect.stringMatching(/^1, /),
  });
  const { code, checks } = await doctor(replica.url);
  expect(code).toBe(1);
  expect(checks.replicas).toMatchObject({ status: 'bad', found: 'this is a replica' });
});

test('lists missing permissions, and prints an ACL rule that grants them', {
  tags: ['extended'],
}, async () => {
  const { url, port } = await started({
    aclLines: ['user app on >pw-of-app ~x:* resetchannels -@all +ping +get +set +eval'],
  });
  const mine = `redis://app:pw-of-app@127.0.0.1:${port}`;
  const before = await doctor(mine, '--prefix', 'x');
  expect(before.code).toBe(1);
  expect(before.missing).toEqual(expect.arrayContaining(['+evalsha', '+zadd', '+publish', '+subscribe']));
  expect(before.missing).not.toContain('+get');
  expect(before.checks.rights?.status).toBe('bad');
  const [line = ''] = before.acl;
  expect(line).toMatch(/^ACL SETUSER app on resetkeys resetchannels -@all ~x:\* &x:holdfast:\* /);
  const [server] = servers;
  await server?.command(...line.split(' '));
  const after = await doctor(mine, '--prefix', 'x');
  expect(after.missing).toEqual([]);
  expect(after.checks.rights).toMatchObject({ status: 'ok', found: expect.stringContaining('user app') });
  for (const args of [['run', 'a', '--', 'true'], ['ls'], ['show', 'a']])
    expect(await run(mine, [...args.slice(0, 1), '--prefix', 'x', ...args.slice(1)])).toMatchObject({
      code: 0,
    });
  expect(url).not.toContain('app');
});

test('names each command of its own ACL rule when only that one is denied', {
  tags: ['extended'],
}, async () => {
  const server = await started({ aclLines: ['user app on >pw ~* &* +@all'] });
  const client = new Redis(server.port, '127.0.0.1', { username: 'app', password: 'pw' });
  onTestFinished(() => client.disconnect());
  const probe = () =>
    probePermissions(client, { prefix: 'x:', quorum: false, cluster: false, database: false });
  const rule = (await probe()).aclLine.split(' ');
  const checks = new Map<string, unknown>();
  for (const denied of rule.filter((word) => word.startsWith('+'))) {
    await server.command(...rule.filter((word) => word !== denied));
    const probed = await probe();
    const { found, status } = databaseCheck(probed)[0] ?? permissionsCheck(probed);
    expect(found.split(' ')).toContain(denied);
    checks.set(denied, status);
  }
  // The library's own rule in docs/operations/permissions.md has no +scan.
  expect([checks.get('+zadd'), checks.get('+scan'), checks.get('+select')]).toEqual(['bad', 'ok', 'warn']);
  await server.command(...rule);
  await server.command('FLUSHALL');
  expect(permissionsCheck(await probe()).found).toBe('user app: nothing denied');
  expect(await server.command('KEYS', '*')).toEqual([]);
});

test('the audit ACL rule is sufficient and read-only', {
  tags: ['extended'],
}, async () => {
  const server = await started();
  const { auditAcl } = await doctor(server.url);
  await server.command(...auditAcl.split(' '));
  for (const [name, ...args] of [
    ['SET', 'lock:import', '1'],
    ['HSET', 'hash', `${randomUUID()}:1`, '1'],
    ['ZADD', 'semaphore:x', '1', 'a'],
    ['RPUSH', 'bull:mail:active', '1'],
    ['SADD', 'semaphore:y', '1'],
  ])
    await server.command(name ?? '', ...args);
  const auditor = `redis://auditor:PASSWORD@127.0.0.1:${server.port}`;
  const findings = async (url: string) => {
    const { code, stdout, stderr } = await run(url, ['audit', '--all', '--json']);
    expect({ code, stderr }).toEqual({ code: 1, stderr: '' });
    return JSON.parse(stdout).findings.map(({ key, problem }: Finding) => `${key} ${problem}`);
  };
  expect(await findings(auditor)).toEqual(await findings(server.url));
  const refused = await run(auditor, ['run', 'x', '--', 'true']);
  expect(refused).toMatchObject({ code: 77, stdout: '' });
});

test('reports unknown settings and the ACL rule for a user without permissions', {
  tags: ['extended'],
}, async () => {
  const server = await started({ aclLines: ['user app on >pw resetchannels -@all'] });
  const mine = `redis://app:pw@127.0.0.1:${server.port}`;
  const { code, acl, missing, checks } = await doctor(mine);
  expect(code).toBe(1);
  expect(missing).toContain('+ping');
  for (const check of ['server', 'memory', 'persistence', 'replicas', 'clocks'])
    expect(checks[check]).toMatchObject({ status: 'warn', found: 'unknown' });
  expect(checks.capabilities).toEqual((await doctor(server.url)).checks.capabilities);
  expect((await run(mine, ['run', 'x', '--', 'true'])).stderr).toMatch(
    /^holdfast: permission denied: NOPERM [^:(]*'eval' command; run "holdfast doctor"/,
  );
  await server.command(...(acl[0] ?? '').split(' '));
  expect((await doctor(mine)).missing).toEqual([]);
});

test('reports missing key and channel patterns', { tags: ['extended'] }, async () => {
  const { port } = await started({ aclLines: ['user app on >pw ~mine:* resetchannels +@all'] });
  const { missing } = await doctor(`redis://app:pw@127.0.0.1:${port}`);
  expect(missing).toEqual(['~*', '&holdfast:*']);
});

test.runIf(canShiftClock())(
  'fails a quorum without persistence, and warns about clock skew',
  { tags: ['extended'] },
  async () => {
    const nodes = [await started({ clockShift: true }), await started(), await started()];
    await nodes[0]?.shiftClock(60_000);
    const { code, checks } = await doctor('', '--quorum', nodes.map(({ url }) => url).join(','));
    expect(code).toBe(1);
    expect(checks.persistence?.status).toBe('bad');
    expect(checks.clocks?.status).toBe('warn');
  },
);

test.for([1, 3])('leaves no keys of its own on %i server(s)', { tags: ['extended'] }, async (count) => {
  const nodes = await Promise.all(Array.from({ length: count }, () => started()));
  const { checks } = await doctor(
    '',
    count === 1 ? '--url' : '--quorum',
    nodes.map(({ url }) => url).join(),
    '--prefix',
    'app',
  );
  expect(checks.locks?.status).toBe('ok');
  const shared = count === 1 ? [] : ['app:holdfast:fences'];
  for (const node of nodes) {
    expect(await node.command('KEYS', '*')).toEqual(shared);
    for (const key of shared) expect(await node.command('PTTL', key)).toBeGreaterThan(0);
  }
});

test("keeps the tokens in a quorum's shared fence", { tags: ['extended'] }, async () => {
  const nodes = await Promise.all([started(), started(), started()]);
  const ahead = String((Date.now() + 3_600_000) * 1000);
  for (const node of nodes) await node.command('ZADD', 'app:holdfast:fences', ahead, '7');
  await doctor('', '--quorum', nodes.map(({ url }) => url).join(), '--prefix', 'app');
  for (const node of nodes)
    expect(Number(await node.command('ZSCORE', 'app:holdfast:fences', '7'))).toBeGreaterThanOrEqual(
      Number(ahead),
    );
});

test.for(['EVAL', 'ZADD'])('fails a server with %s disabled', { tags: ['extended'] }, async (command) => {
  const { url } = await started({ lines: [`rename-command ${command} ""`] });
  expect(await doctor(url)).toMatchObject({
    code: 1,
    checks: {
      commands: { status: 'bad', found: `unavailable: ${command}` },
      locks: { status: 'bad', found: 'acquire failed; not tested: contend, renew, release' },
    },
  });
});

test.for(['~* +@read +@connection', '~* &* +@all -@write', '%R~* &* +@all'])(
  'lists what it could not test for the read-only user %s',
  { tags: ['extended'] },
  async (rule) => {
    const { port } = await started({ aclLines: [`user reader on >secret ${rule}`] });
    const { checks } = await doctor(`redis://reader:secret@127.0.0.1:${port}`);
    expect(checks.locks).toMatchObject({
      status: 'warn',
      found: 'not tested: acquire, contend, renew, release',
    });
  },
);

test('does not claim that snapshots are enabled if CONFIG is denied', { tags: ['extended'] }, async () => {
  const server = await started();
  await server.command('ACL', 'SETUSER', 'app', 'on', '>pw', '~*', '&*', '+@all', '-config');
  const { checks } = await doctor(`redis://app:pw@127.0.0.1:${server.port}`);
  expect(checks.persistence).toMatchObject({
    status: 'warn',
    found: 'no append-only file, snapshots unknown',
  });
});

test('prints each check with an explanation, then the ACL rule', { tags: ['extended'] }, async () => {
  const { url } = await started();
  const { code, stdout } = await run(url, ['doctor']);
  expect(code).toBe(0);
  expect(stdout).toMatch(/warn {2}persistence +none\n +a restart loses held locks/);
  expect(stdout).toMatch(
    /ACL SETUSER holdfast on >PASSWORD resetkeys resetchannels -@all ~\* &holdfast:\* \+eval/,
  );
});

test('reports each key collision once, whichever helper keys reveal it', { tags: ['extended'] }, async () => {
  const { url } = await started();
  const redis = new Redis(url);
  for (const prefix of ['', 'app:'])
    for (const helper of ['{app:a}:offers:', '{app:b}:fence:', '{app:b}:queue:'])
      await redis.zadd(`${prefix}holdfast:${helper}`, 1, 'member');
  redis.disconnect();
  const { checks } = await doctor(url);
  expect(
    JSON.stringify(checks.names)
      .match(/app:\w(?= is used)/g)
      ?.sort(),
  ).toEqual(['app:a', 'app:b']);
});
