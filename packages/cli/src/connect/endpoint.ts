/** Detects endpoints that do not expose the whole keyspace. */
import { Redis } from 'ioredis';
import { unavailable } from '../format/failure.ts';
import type { Connection } from './client.ts';
import { DROPPED, Probe } from './probe.ts';

/** A `proxy` forwards only basic keyed commands, as twemproxy does. A TCP proxy counts as a `server`. */
type EndpointKind = 'server' | 'cluster node' | 'proxy';

export const NO_SCAN_MESSAGE = 'this proxy does not support SCAN; connect directly to each server behind it';

export function endpointKinds(connections: readonly Connection[]): Promise<EndpointKind[]> {
  // If the probe fails, the first real command reports the error.
  return Promise.all(connections.map((connection) => kindOf(connection).catch((): EndpointKind => 'server')));
}

export async function requireScan(connections: readonly Connection[]): Promise<void> {
  if ((await endpointKinds(connections)).includes('proxy')) throw unavailable(NO_SCAN_MESSAGE);
}

async function kindOf({ client }: Connection): Promise<EndpointKind> {
  if (!(client instanceof Redis) || client.status !== 'ready') return 'server';
  using probe = new Probe(client);
  const { value, error } = await probe.send('INFO', 'cluster');
  // A TCP proxy whose server is down drops PING as well.
  if (error === DROPPED) return (await probe.send('PING')).error === DROPPED ? 'server' : 'proxy';
  if (!String(value).includes('cluster_enabled:1')) return 'server';
  const cluster = await probe.send('CLUSTER', 'INFO');
  return /cluster_size:1\b/.test(String(cluster.value)) ? 'server' : 'cluster node';
}
