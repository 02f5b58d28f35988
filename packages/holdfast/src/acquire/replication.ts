/**
 * What has to be confirmed before a grant counts. With `minReplicas`, so many replicas have to have it; that lowers the risk of a fail-over, but guarantees
 * nothing. At the first use of a server that may be a node of a Cluster, the client has to reach the other nodes.
 */

import { ServerRefusedError, type Subject } from '../errors.ts';
import type { Granted } from '../protocol/grant.ts';
import { validUntil } from '../protocol/validity.ts';
import type { Session } from '../session/session.ts';
import type { Acquirable } from '../store/store.ts';
import { unlessAborted } from '../util/abort.ts';

export interface Replicated {
  readonly session: Session;
  readonly target: Acquirable;
  readonly signal: AbortSignal | undefined;
  readonly ttlMs: number;
}

/**
 * The replicas get a third of the ttl or of the command timeout, whichever is less.
 * @returns the grant if it was confirmed; otherwise it is given back
 */
export async function confirmed(replicated: Replicated, grant: Granted): Promise<Granted> {
  const { session, target, signal } = replicated;
  try {
    await unlessAborted(signal, () => confirm(replicated));
    if (validUntil(grant.startedAt, grant.leaseMs) > session.clock.now()) return grant;
    throw notReplicated(target, 'the lease was over before it was known to be confirmed');
  } catch (error) {
    void session.undo(target, `${grant.holderId}:${grant.fencingToken}`);
    throw error;
  }
}

async function confirm({ session, target, ttlMs }: Replicated): Promise<void> {
  const { store, commandTimeoutMs } = session;
  // The same error, but with the name of this lock.
  await store.doubt?.catch(() => store.assertUsable(target));
  if (store.minReplicas === 0) return;
  const replicas = await session.replicas.acknowledged(Math.min(ttlMs, commandTimeoutMs) / 3);
  if (replicas < store.minReplicas)
    throw notReplicated(
      target,
      `${replicas} of ${store.minReplicas} replicas confirmed the lease in time, so it was given back`,
    );
}

function notReplicated(subject: Subject, what: string): ServerRefusedError {
  return new ServerRefusedError(
    `${what} (minReplicas); check the replicas, or try later`,
    subject,
    'NOREPLICAS',
  );
}
