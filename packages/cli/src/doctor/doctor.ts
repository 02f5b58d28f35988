/** `holdfast doctor`. */

import type { Connection } from '../connect/client.ts';
import { checkShards, servers, tolerate, unreachableShards } from '../connect/servers.ts';
import { type ConnectionOptions, openConnections } from '../connect/session.ts';
import { bad, bold, dim, good, warn } from '../format/color.ts';
import { EXIT } from '../format/exit.ts';
import { unavailable } from '../format/failure.ts';
import { note } from '../format/report.ts';
import { jsonDocument } from '../format/table.ts';
import { auditAclLine, hasFieldExpiry } from './acl.ts';
import { type Check, checks, clocks } from './checks.ts';
import { type Facts, readFacts } from './facts.ts';
import { testLocks } from './lock-test.ts';
import { commandsCheck, databaseCheck, permissionsCheck, probePermissions } from './permissions.ts';
import { topologyChecks } from './topology.ts';

interface Node {
  readonly server: string;
  readonly checks: readonly Check[];
}

export async function doctor(options: ConnectionOptions): Promise<number> {
  const connections = await openConnections(options);
  const quorum = connections.length > 1;
  const prefix = options.prefix === undefined ? '' : `${options.prefix.replace(/:$/, '')}:`;
  const cluster = connections.some(({ address }) => address.kind === 'cluster');
  const scope = { prefix, quorum, cluster, database: connections.some(({ address }) => address.db > 0) };
  const skipNode = (error: unknown): undefined => {
    if (!quorum) tolerate(error, connections);
  };
  if (process.stderr.isTTY && !options.json) note('checking the server and testing a temporary lock…');
  const facts: Facts[] = [];
  await checkShards(connections);
  const unreachable = unreachableShards(connections);
  for (const { display, redis } of servers(connections)) {
    const one =
      redis.status === 'ready' || !quorum
        ? await readFacts(redis, display, prefix).catch(skipNode)
        : undefined;
    if (one === undefined) unreachable.push(display);
    else facts.push(one);
  }
  const lacksShard = !quorum && unreachable.length > 0;
  const down = unreachable.map((server) => ({ server, checks: [quorum ? NODE_DOWN : SHARD_DOWN] }));
  // A cluster client would send some of the probes to the shard that is down.
  const clientOf = (connection: Connection) =>
    lacksShard
      ? servers([connection]).find(({ display }) => !unreachable.includes(display))?.redis
      : connection.client;
  const probed = await Promise.all(
    connections
      .filter(({ client }) => client.status === 'ready')
      .flatMap((connection) => clientOf(connection) ?? [])
      .map((client) => probePermissions(client, scope).catch(skipNode)),
  );
  const permissions = probed.filter((one) => one !== undefined);
  const nodes = [...facts.map((one) => ({ server: one.display, checks: checks(one, quorum) })), ...down];
  // Quorum nodes usually agree, so print each distinct result once.
  const access = [
    ...permissions.map(permissionsCheck),
    ...permissions.flatMap(databaseCheck),
    ...permissions.flatMap(commandsCheck),
  ];
  const distinct = new Map(access.map((check) => [check.found, check]));
  const topology = (await Promise.all(connections.map(topologyChecks))).flat();
  const locks = lacksShard ? NOT_TESTED : await testLocks(options, cluster);
  const common = [...topology, clocks(facts), ...distinct.values(), locks];
  // The oldest server must know every command in the rule.
  const versions = facts.map(({ info }) => info.redis_version ?? '').sort();
  const auditLine = auditAclLine(
    scope,
    versions[0] ?? '',
    facts.every(({ info }) => hasFieldExpiry(info)),
  );
  const lines = [...new Set(permissions.map(({ aclLine: line }) => line))];
  for (const { client } of connections) client.disconnect();
  const all = [...nodes.flatMap((node) => node.checks), ...common];
  if (options.json)
    process.stdout.write(
      jsonDocument({
        nodes,
        common,
        acl: lines,
        auditAcl: auditLine,
        missing: permissions.flatMap(({ missing }) => missing),
        unreachable: unreachable.length > 0 ? unreachable : undefined,
      }),
    );
  else process.stdout.write(text(nodes, common, lines, auditLine));
  if (lacksShard) throw unavailable(`no reply from ${unreachable.join(', ')}`);
  return all.some(({ status }) => status === 'bad') ? EXIT.found : EXIT.ok;
}

const NODE_DOWN: Check = {
  check: 'server',
  status: 'bad',
  found: 'unreachable',
  means: 'fault tolerance is reduced; locks work as long as a majority is reachable',
};

const SHARD_DOWN: Check = {
  ...NODE_DOWN,
  means: 'the locks of this shard are unavailable until it is restarted, or a replica takes over',
};

const NOT_TESTED: Check = {
  check: 'locks',
  status: 'warn',
  found: 'not tested',
  means: 'run doctor again when all shards reply',
};

const MARKS = { ok: good('ok  '), note: dim('note'), warn: warn('warn'), bad: bad('BAD ') } as const;

function text(
  nodes: readonly Node[],
  common: readonly Check[],
  lines: readonly string[],
  auditLine: string,
): string {
  const node = ({ server, checks: its }: Node) => [bold(server), ...its.flatMap(checkLines), ''];
  return [
    ...nodes.flatMap(node),
    ...common.flatMap(checkLines),
    '',
    "Least-privilege ACL rule for Holdfast, which replaces all of the user's permissions:",
    ...lines.map((line) => `  ${line}`),
    '',
    'ACL rule for a separate, read-only "holdfast audit" user:',
    `  ${auditLine}`,
    '',
    'Paste a rule at the redis-cli prompt of each server, with your own password in place of PASSWORD.',
    '',
  ].join('\n');
}

function checkLines({ check, status, found, means }: Check): string[] {
  // The JSON output keeps the name that was released.
  const label = check === 'rights' ? 'permissions' : check;
  return [`${MARKS[status]}  ${label.padEnd(13)}${found}`, `      ${' '.repeat(13)}${dim(means)}`];
}
