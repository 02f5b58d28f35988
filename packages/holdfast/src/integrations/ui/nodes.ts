/**
 * Tells `Watch` which servers to scan: a single one, or each primary of a Cluster that replies. It also
 * rejects the clients whose servers the dashboard cannot list.
 */

import { type Sender, senderOf } from '../../admin/sender.ts';
import type { Shards } from '../../admin/shards.ts';
import { recogniseClient } from '../../clients/recognise.ts';
import { argumentError } from '../../util/argument-errors.ts';
import { readSnapshot } from './snapshot.ts';

interface Nodes {
  /** The servers by address. A single server has the address `''`. */
  readonly nodes: ReadonlyMap<string, Sender>;
  /** The server's clock, in ms since the epoch. */
  readonly nowMs: number;
}

/** Lists the servers and reads the clock. Each poll calls it, since the primaries of a Cluster may change. */
export async function nodesOf(sender: Sender, shards: Shards | undefined, prefix: string): Promise<Nodes> {
  // The snapshot script returns the server's time. What it finds in the key is not used.
  const readClock = async () => (await readSnapshot(sender, [`${prefix}holdfast:trace`])).nowMs;
  if (shards === undefined) return { nodes: new Map([['', sender]]), nowMs: await readClock() };
  // A client that has just been created knows no nodes. Any command waits until it has discovered them.
  if (shards.primaries().length === 0) await readClock();
  const primaries = await shards.check();
  const nodes = new Map(primaries.map(({ address, send }) => [address, senderOf({ send, cluster: false })]));
  const [first] = nodes.values();
  if (first === undefined) throw new Error('Redis is not responding');
  const [seconds, micros] = (await first.send({ name: 'TIME', keys: [] })) as unknown[];
  return { nodes, nowMs: Number(seconds) * 1_000 + Number(micros) / 1_000 };
}

/**
 * @throws TypeError for a list of clients, and for a cluster client of GLIDE, which has no list of its
 *   primaries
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
