/** The servers to watch: a single one, or each master of a Cluster. */

import type { Client } from '../../clients/client.ts';
import { fromIoredis, type IoredisLike } from '../../clients/ioredis/ioredis.ts';
import { fromNodeRedis, type NodeRedisLike } from '../../clients/node-redis/node-redis.ts';
import { recogniseClient } from '../../clients/recognise.ts';
import { argumentError } from '../../util/argument-errors.ts';

interface Cluster {
  readonly kind?: string;
  nodes?(role: 'master'): IoredisLike[];
  readonly masters?: readonly unknown[];
  nodeClient?(node: unknown): NodeRedisLike | Promise<NodeRedisLike>;
}

/**
 * Called before each poll, since the masters of a Cluster may change. The caller has to detach the clients.
 */
export async function nodesOf(client: unknown): Promise<readonly Client[]> {
  const { nodes, masters, nodeClient } = client as Cluster;
  if (nodes !== undefined)
    return (client as Required<Cluster>).nodes('master').map((one) => fromIoredis(one));
  if (masters !== undefined && nodeClient !== undefined) {
    const all = masters.map((one) => (client as Required<Cluster>).nodeClient(one));
    return (await Promise.all(all)).map((one) => fromNodeRedis(one));
  }
  return [recogniseClient(client)];
}

/**
 * @throws TypeError for a list of clients, and for a cluster client of GLIDE, which has no list of its
 *   masters
 */
export function checkClient(client: unknown): void {
  if (Array.isArray(client))
    throw argumentError(
      'client: the dashboard shows one server or Cluster; for a quorum, pass the client of one of its nodes',
    );
  const one = recogniseClient(client);
  const unlisted = one.cluster && one.kind.startsWith('GLIDE');
  one.detach();
  if (unlisted)
    throw argumentError(
      'client: the dashboard does not support the GLIDE cluster client; use ioredis, iovalkey or node-redis',
    );
}
