/**
 * Keeps Holdfast on one server of a node-redis pool. The pool creates each client from the user's `socket`
 * object, so after a change to that object, it has clients of two servers.
 */
import { createdFor, SHARED_REMEDY, targetOf } from './node-redis-address.ts';
import type { NodeRedisTemplate } from './node-redis-link.ts';

type Member = NodeRedisTemplate & { readonly isOpen: boolean };

export class PoolMembers {
  /** The first client that was borrowed, with the address options that it had then. */
  private first: { readonly client: Member; readonly url: unknown; readonly socket: unknown } | undefined;
  private readonly admitted = new WeakSet<Member>();

  /** The client for the subscriber to duplicate. Borrowing one instead could make the pool create it. */
  get template(): Member | undefined {
    return this.first?.client.isOpen ? this.first.client : undefined;
  }

  /** Returns the reason if a borrowed client must not be used, because it leads to another server. */
  check(client: Member): Error | undefined {
    if (this.admitted.has(client) && this.template) return undefined;
    const { url, socket } = (client.options ?? {}) as { url?: unknown; socket?: unknown };
    const { first } = this;
    // When a server moves its clients for maintenance, node-redis replaces `url` or `socket`.
    if (
      first &&
      first.url === url &&
      first.socket === socket &&
      createdFor(first.client) !== createdFor(client)
    )
      return new Error(
        `the pool has clients of two servers, since its \`socket\` has changed; ${SHARED_REMEDY}`,
      );
    this.admitted.add(client);
    if (this.template) return undefined;
    // The options of the very first client stay, so that a move for maintenance is recognised from now on.
    this.first = { url, socket, ...first, client };
    targetOf(client); // pins its address
    return undefined;
  }
}
