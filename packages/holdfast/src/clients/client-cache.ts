/**
 * A client-side cache learns of a write by a message from the server. A grant may overtake that message,
 * since it can arrive on another connection. The new holder would then read an overwritten value.
 */

export interface ClientCache {
  /** True if the invalidations arrive on the one connection that `send` uses, in order with its replies. */
  readonly followsReplies: boolean;
  /** Drops all entries. */
  invalidate(): void;
}

interface NodeRedisCache {
  invalidate(key: string | null): void;
  keySetEntries?(): Iterable<readonly [key: string, unknown]>;
}

/** The `clientSideCache` of a client, pool, cluster or Sentinel client of node-redis 5.1 or later. */
export function nodeRedisCache(client: object, followsReplies: boolean): ClientCache | undefined {
  const cache = (client as { clientSideCache?: NodeRedisCache }).clientSideCache;
  if (typeof cache?.invalidate !== 'function') return undefined;
  const invalidate = (): void => {
    // With `null`, node-redis loses track of reads in flight, and may keep their replies for good.
    if (cache.keySetEntries === undefined) cache.invalidate(null);
    else for (const [key] of [...cache.keySetEntries()]) cache.invalidate(key);
  };
  return { followsReplies, invalidate };
}
