/** Callers that are queued within this process (`localTurns`), and so are unknown to the server. */

import type { Subject } from '../errors.ts';
import type { Turn } from '../protocol/grant.ts';
import type { Session } from '../session/session.ts';

/** An instance, with what only its own process knows about local turns. */
export interface Inspector {
  readonly session: Session;
  readonly partsForCall: () => {
    readonly cohorts: {
      waitersOf(
        subject: Subject,
      ): readonly { readonly waitedMs: number; readonly target: { readonly permits: number } }[];
      turnsOf(subject: Subject): readonly (Turn & { readonly firstToken: number })[];
    };
  };
}

interface KnownWaiter {
  readonly clientId: string;
  readonly waitedMs: number;
}

/** The maximum number of waiters in an inspection. */
const MAX_WAITERS = 100;

/**
 * Merges local waiters into the queue: right behind the waiter that polls on their behalf, or at the head if
 * this process holds the lock.
 * @param waiters the first 100, as reported by the server
 */
export function withLocalWaiters<W extends KnownWaiter>(
  { session, partsForCall }: Inspector,
  subject: Subject,
  { waiters, queueLength }: { readonly waiters: readonly W[]; readonly queueLength: number },
): {
  readonly waiters: readonly (W | (KnownWaiter & { readonly permits: number }))[];
  readonly queueLength: number;
} {
  const local = partsForCall().cohorts.waitersOf(subject);
  if (local.length === 0) return { waiters, queueLength };
  const { clientId } = session;
  const queued = waiters.findIndex((one) => one.clientId === clientId);
  const own = local.map(({ waitedMs, target }) => ({ clientId, waitedMs, permits: target.permits }));
  const all = [...waiters.slice(0, queued + 1), ...own, ...waiters.slice(queued + 1)];
  return { waiters: all.slice(0, MAX_WAITERS), queueLength: queueLength + local.length };
}
