/**
 * Finds the `cause` of a `QueueFullError`. Callers pile up to `maxWaiters` either because the lock is busy or
 * because the server is unavailable, and only in the second case does the error get a cause.
 */
import type { Session } from '../session/session.ts';
import { isSilent, type LastReply } from '../store/last-reply.ts';
import type { Store } from '../store/store.ts';
import type { Backlog } from './backlog.ts';

/** Whether the client has lost its connection. Its first attempt to connect does not count as an outage. */
export function isCutOff({ isDisconnected, roundTripMs }: LastReply, store: Store): boolean {
  return isDisconnected === true && (roundTripMs !== undefined || store.drops > 0);
}

/** Returns why the server is unavailable, or `undefined` if nothing shows that it is. */
export function outageBehind(backlog: Backlog, { store, clock }: Session, key: string): unknown {
  const last = store.lastReply(key);
  const { isDisconnected, refusal, rejectedAt = -Infinity, resumedAt = -Infinity } = last;
  // A client that does not report its state is judged by whether it has failed since these callers arrived.
  const isFailing = isDisconnected ?? rejectedAt >= backlog.createdAt;
  // Unless the client is still failing, silence from before it resumed sending is left out, since that may
  // belong to an outage that is over.
  const silentSince = isFailing ? last.silentSince : Math.max(last.silentSince, resumedAt);
  // The last argument of `isSilent` selects its longest threshold (`Infinity`) or its shortest (0). Normally
  // the longest applies, since a blocked event loop may not have read the reply yet. A stalled backlog has
  // already waited for a second in which the event loop was running.
  if (
    isCutOff(last, store) ||
    isSilent({ ...last, silentSince }, clock.now(), backlog.isStalled ? 0 : Infinity)
  )
    return new Error('no reply from the server');
  // A refusal from before these callers arrived may belong to an outage that has ended. It counts only if
  // flow control has gated them because of it, so that they could not get a refusal of their own.
  if (refusal === undefined) return undefined;
  const isGatedForIt = last.isRefusingAll && backlog.outage.error !== undefined;
  return refusal.at >= backlog.createdAt || isGatedForIt ? refusal.error : undefined;
}
