/** The servers behind the connections, and what the subcommands say about those that they cannot read. */
import { Redis } from 'ioredis';
import { EXIT } from '../format/exit.ts';
import { type Failure, toFailure, unavailable } from '../format/failure.ts';
import type { Connection } from './client.ts';

export interface Server {
  /** The address for messages. */
  readonly display: string;
  readonly redis: Redis;
}

/** Finds out which primaries of a Cluster reply, so that later commands do not wait for the others. */
export async function checkShards(connections: readonly Connection[]): Promise<void> {
  await Promise.all(connections.map(({ shards }) => shards?.check()));
}

/** All servers to examine: each connection's server, or each reachable primary of a Cluster. */
export function servers(connections: readonly Connection[]): Server[] {
  return connections.flatMap(({ client, address, shards }) => {
    if (client instanceof Redis) return [{ display: address.display, redis: client }];
    return client
      .nodes('master')
      .map((redis) => ({ display: `${redis.options.host}:${redis.options.port}`, redis }))
      .filter(({ display }) => !shards?.unreachable.includes(display));
  });
}

/** The addresses of the primaries that `servers` leaves out. */
export function unreachableShards(connections: readonly Connection[]): string[] {
  const reachable = new Set(servers(connections).map(({ display }) => display));
  const all = connections.flatMap(({ shards }) => shards?.primaries() ?? []);
  return all.map(({ address }) => address).filter((address) => !reachable.has(address));
}

/**
 * Throws the error of one server, unless the others are still worth showing.
 * @throws if there is only one server, a permission is missing, or the whole Cluster is down
 */
export function tolerate(error: unknown, connections: readonly Connection[]): void {
  const isOnlyServer = connections.length === 1 && connections[0]?.shards === undefined;
  if (isOnlyServer || toFailure(error).exitCode !== EXIT.unavailable) throw error;
  if ((error as Error).message.startsWith('CLUSTERDOWN')) throw clusterDown(unreachableShards(connections));
}

function clusterDown(unreachable: readonly string[]): Failure {
  const cause = unreachable.length === 0 ? '' : `no reply from ${unreachable.join(', ')}, and `;
  return unavailable(`${cause}the Cluster refuses commands on all shards (CLUSTERDOWN)`);
}

export function unreachableText(unreachable: readonly string[]): string {
  return `incomplete: could not read ${unreachable.join(', ')}; the locks there are not shown`;
}

/** A partial result is a failure. Call this after printing it. */
export function requireAllServers(unreachable: readonly string[] | undefined): void {
  if (unreachable !== undefined) throw unavailable(unreachableText(unreachable));
}
