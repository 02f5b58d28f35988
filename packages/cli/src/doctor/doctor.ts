/** `holdfast doctor`. */

import type { ConnectionOptions } from '../connect/session.ts';
import { openConnections, servers } from '../connect/session.ts';
import { bad, bold, dim, good, warn } from '../format/color.ts';
import { EXIT } from '../format/exit.ts';
import { note } from '../format/report.ts';
import { jsonDocument } from '../format/table.ts';
import { auditAclLine } from './acl.ts';
import { type Check, checks, clocks } from './checks.ts';
import { type Facts, readFacts } from './facts.ts';
import { testLocks } from './lock-test.ts';
import { commandsCheck, databaseCheck, permissionsCheck, probePermissions } from './permissions.ts';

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
    if (!quorum) throw error;
  };
  if (process.stderr.isTTY && !options.json) note('checking the server and testing a temporary lock…');
  const facts: Facts[] = [];
  const down: Node[] = [];
  for (const { display, redis } of servers(connections)) {
    const one =
      redis.status === 'ready' || !quorum
        ? await readFacts(redis, display, prefix).catch(skipNode)
        : undefined;
    if (one === undefined) down.push({ server: display, checks: [UNREACHABLE] });
    else facts.push(one);
  }
  const probed = await Promise.all(
    connections
      .filter(({ client }) => client.status === 'ready')
      .map(({ client }) => probePermissions(client, scope).catch(skipNode)),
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
  const common = [clocks(facts), ...distinct.values(), await testLocks(options, cluster)];
  // The oldest server must know every command in the rule.
  const versions = facts.map(({ info }) => info.redis_version ?? '').sort();
  const auditLine = auditAclLine(scope, versions[0] ?? '');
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
      }),
    );
  else process.stdout.write(text(nodes, common, lines, auditLine));
  return all.some(({ status }) => status === 'bad') ? EXIT.found : EXIT.ok;
}

const UNREACHABLE: Check = {
  check: 'server',
  status: 'bad',
  found: 'unreachable',
  means: 'fault tolerance is reduced; locks work as long as a majority is reachable',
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
