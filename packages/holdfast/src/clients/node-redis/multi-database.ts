/**
 * Rejects the clients of node-redis's `createMultiDbClient` and its variants for pools, clusters and Sentinel.
 * Such a client imitates an ordinary one, but switches between independent databases.
 */
import { clientError } from '../client-error.ts';

/**
 * Looks for the private field `_mgr`. The only public sign is the result of `duplicate()`, but that call
 * creates a client for each database, and throws with some options.
 */
export function assertOneDatabase(client: object): void {
  if ('_mgr' in Object(client))
    throw clientError(
      "client: node-redis's multi-database client is unsafe for locks: each process fails over by itself, so two processes can use different databases and hold the same lock; give Holdfast an ordinary client of one database, or one client for each server of a quorum (docs/guides/redlock.md)",
    );
}
