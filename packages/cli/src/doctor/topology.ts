/** Checks of a whole Cluster or Sentinel group: nodes that do not reply, and slots that cannot be used. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { Connection } from '../connect/client.ts';
import { Probe } from '../connect/probe.ts';
import { type Server, servers } from '../connect/servers.ts';
import { TIMEOUT_MS } from '../connect/timeout.ts';
import type { Check } from './checks.ts';

/** A line of CLUSTER NODES. */
interface ClusterNode {
  readonly address: string;
  readonly flags: readonly string[];
  /** Ranges, and on a node's own line also `[SLOT->-ID]` (migrating) and `[SLOT-<-ID]` (importing). */
  readonly slots: readonly string[];
}

/** A running resharding has usually moved on to another slot after this time. */
const MIGRATION_MS = 2_000;
const MAX_NAMED = 10;

/** Returns only problems. Never rejects. */
export async function topologyChecks(connection: Connection): Promise<Check[]> {
  if (connection.client instanceof Redis) return await silentSentinels(connection.client);
  const primaries = servers([connection]);
  const nodes = await readNodes(primaries);
  return [...failedNodes(nodes), ...(await stuckSlots(primaries, nodes))];
}

/** The lines of all primaries, since each knows only its own migrations. */
async function readNodes(primaries: readonly Server[]): Promise<ClusterNode[]> {
  const texts = await Promise.all(primaries.map(({ redis }) => redis.cluster('NODES').catch(() => '')));
  return texts
    .flatMap((text) => String(text).split('\n'))
    .map((line) => {
      const [, address = '', flags = '', , , , , , ...slots] = line.trim().split(' ');
      return { address: address.replace(/@.*/, ''), flags: flags.split(','), slots };
    });
}

/** Failed replicas and replaced primaries. A primary that still has slots is reported as a server. */
function failedNodes(nodes: readonly ClusterNode[]): Check[] {
  const failed = nodes.filter(
    ({ flags, slots }) => slots.length === 0 && flags.some((flag) => flag.startsWith('fail')),
  );
  if (failed.length === 0) return [];
  return [
    {
      check: 'nodes',
      status: 'warn',
      found: `no reply from ${listed(failed.map(({ address }) => address))}`,
      means: 'no locks are served there, but a shard may have no replica left; restart or replace the node',
    },
  ];
}

async function stuckSlots(primaries: readonly Server[], nodes: readonly ClusterNode[]): Promise<Check[]> {
  const before = new Set(openSlots(nodes));
  if (before.size === 0) return [];
  await sleep(MIGRATION_MS);
  const stuck = openSlots(await readNodes(primaries)).filter((slot) => before.has(slot));
  if (stuck.length === 0) return [];
  return [
    {
      check: 'slots',
      // A slot that is only importing is still served by its owner.
      status: stuck.some((slot) => slot.includes(' migrating ')) ? 'bad' : 'warn',
      found: listed(stuck),
      means: `locks in a migrating slot cannot be acquired or released; unless a resharding is still running, finish it with "redis-cli --cluster fix ${primaries[0]?.display}"`,
    },
  ];
}

function openSlots(nodes: readonly ClusterNode[]): string[] {
  return nodes.flatMap(({ address, slots }) =>
    slots.flatMap((entry) => {
      const [, slot, arrow] = /^\[(\d+)-([<>])-/.exec(entry) ?? [];
      if (slot === undefined) return [];
      return `slot ${slot} is ${arrow === '>' ? 'migrating from' : 'being imported by'} ${address}`;
    }),
  );
}

async function silentSentinels({ options: { sentinels, sentinelTLS } }: Redis): Promise<Check[]> {
  const common = { protocol: 2, enableReadyCheck: false, commandTimeout: TIMEOUT_MS } as const;
  const pings = (sentinels ?? []).map(async ({ host = 'localhost', port = 26_379 }) => {
    using probe = new Probe({ options: { ...common, host, port, ...(sentinelTLS && { tls: sentinelTLS }) } });
    // Any reply will do, even NOAUTH.
    return await probe.send('PING').then(
      () => [],
      () => [`${host}:${port}`],
    );
  });
  const silent = (await Promise.all(pings)).flat();
  if (silent.length === 0) return [];
  return [
    {
      check: 'sentinels',
      status: 'warn',
      found: `no reply from ${listed(silent)}`,
      means: 'connecting can take longer, and a failover needs a majority of the Sentinels; restart it',
    },
  ];
}

function listed(items: readonly string[]): string {
  const all = [...new Set(items)];
  const more = all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '';
  return all.slice(0, MAX_NAMED).join(', ') + more;
}
