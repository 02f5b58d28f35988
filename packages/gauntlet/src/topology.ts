/**
 * The addresses of a worker's servers, and the client library that it uses. Passed to the worker process as
 * JSON.
 */

export const CLIENTS = [
  'ioredis 6',
  'node-redis 6',
  'ioredis 5',
  'node-redis 5',
  'iovalkey',
  'GLIDE',
] as const;
/** node-redis 3 takes part only in runs that ask for it. */
export type ClientKind = (typeof CLIENTS)[number] | 'node-redis 3';

export type Topology =
  | { readonly kind: 'single'; readonly ports: readonly [number] }
  | { readonly kind: 'sentinel'; readonly ports: readonly number[]; readonly master: string }
  | { readonly kind: 'cluster'; readonly ports: readonly number[] }
  | { readonly kind: 'quorum'; readonly ports: readonly number[] };

/**
 * The client libraries that can be used with these servers. iovalkey has no working sharded subscriber for a
 * Cluster, and is not tested with Sentinel. GLIDE does not support Sentinel. `minReplicas` needs a client
 * with one connection, and node-redis's Sentinel client has several.
 */
export function clientsFor({ kind }: Topology, minReplicas: number): readonly ClientKind[] {
  if (kind === 'single' || kind === 'quorum') return CLIENTS;
  const single = minReplicas > 0 ? CLIENTS.filter((one) => one.startsWith('ioredis')) : CLIENTS;
  return single.filter((one) => one !== 'iovalkey' && (one !== 'GLIDE' || kind === 'cluster'));
}
