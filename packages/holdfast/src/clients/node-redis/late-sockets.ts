/**
 * Before 6.4, node-redis does not close a socket that is still connecting when its client ends, and that
 * socket keeps the process alive. A slot lookup provokes this: it ends the old primary's client, which may be
 * reconnecting, and starts one for the new primary, which the user may end at any time.
 *
 * A failover can still leave an idle socket open, but that one does not delay the exit.
 */
import { type NodeRedisConnection, quietly } from './node-redis-link.ts';

type NodeClient = NodeRedisConnection & { readonly isOpen: boolean };
type Nodes = ReadonlyMap<string, { readonly client?: object | undefined }>;

const watched = new WeakSet<object>();

/** Lets the process exit even if a socket of these nodes connects after its client has ended. */
export function releaseLateSockets(nodes: Nodes): void {
  for (const node of nodes.values()) {
    const client = node.client as NodeClient | undefined;
    if (client === undefined || watched.has(client)) continue;
    watched.add(client);
    let hasEnded = !client.isOpen;
    // A client that is open again was reconnected on purpose.
    const isLate = (): boolean => hasEnded && !client.isOpen;
    client.on('connect', () => isLate() && client.unref());
    // Most versions refuse to close the socket, but stop the `pingInterval` timer, which starts after `ready`.
    client.on('ready', () => queueMicrotask(() => isLate() && quietly(() => client.destroy())));
    client.on('end', () => {
      hasEnded = true;
      // No event announces a new node, but it is in the map when its predecessor or the whole cluster ends.
      releaseLateSockets(nodes);
    });
  }
}
