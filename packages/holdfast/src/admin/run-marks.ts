/**
 * Two keys in which `holdfast run` records what a lease does not show: that its process is still alive, and
 * that another run was skipped because of it. Only the CLI and the dashboard read them, and no lock depends
 * on them.
 */
import type { Client } from '../clients/client.ts';
import { processKey } from '../protocol/keys.ts';
import { type Renewal, renewalOf } from '../protocol/terms.ts';

/** A lease as `inspect` reports it. */
interface InspectedLease {
  readonly ttlMs?: number | undefined;
  readonly heldForMs: number | undefined;
  readonly remainingMs: number | undefined;
  readonly renewal: Renewal;
}

/**
 * The key that shows that a run is alive. Usually, renewals show that by moving the lease's expiry. But if
 * `--at-least` is an hour, the lease expires in an hour from the start, and looks the same whether or not its
 * process has died. So `run` also renews this key, which outlasts the lease.
 *
 * The value is the key's full TTL in ms. Subtracting its remaining TTL gives the time since its last renewal.
 */
export function aliveKey(clientId: string, namespace: string): string {
  return processKey(`${clientId}:alive`, namespace);
}

/** The time since the process renewed its `aliveKey`, by the server's clock; `undefined` if it has none. */
export async function sinceAliveMs(
  client: Pick<Client, 'send'>,
  clientId: string,
  namespace: string,
): Promise<number | undefined> {
  const keys = [aliveKey(clientId, namespace)];
  const ttlMs = Number(await client.send({ name: 'GET', keys }));
  if (!ttlMs) return undefined;
  const remainingMs = Number(await client.send({ name: 'PTTL', keys }));
  return remainingMs < 0 ? undefined : ttlMs - remainingMs;
}

/** Whether the lease could be that of a run, and is old enough to have missed a renewal. */
export function needsAliveKey({ ttlMs = Infinity, heldForMs = 0 }: InspectedLease): boolean {
  return heldForMs > ttlMs / 3;
}

/** Judges a lease by the result of `sinceAliveMs`, if its process has that key. */
export function withAliveKey<L extends InspectedLease>(lease: L, sinceMs: number | undefined): L {
  const { ttlMs, heldForMs = 0, remainingMs = 0 } = lease;
  if (sinceMs === undefined || ttlMs === undefined) return lease;
  return { ...lease, renewal: renewalOf({ terms: { ttlMs }, heldForMs, remainingMs }, sinceMs) };
}

/**
 * The key that exists if a run was skipped because of this lease. A skipped run joins no queue, so nothing
 * else shows that the lock was wanted.
 */
export function skippedKey(clientId: string, fencingToken: number, namespace: string): string {
  return processKey(`${clientId}:skipped-${fencingToken}`, namespace);
}
