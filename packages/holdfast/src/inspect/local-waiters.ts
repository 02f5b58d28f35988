/**
 * Completes the queue that `inspect` reports. With `localTurns`, callers queue within their process, and the
 * server sees only one waiter for all of them. This file adds such callers of the inspecting instance; those
 * of other processes stay invisible.
 */

import type { Subject } from '../errors.ts';
import type { Turn } from '../protocol/grant.ts';
import { type PublicCaller, publicCaller } from '../protocol/holder-id.ts';
import type { Session } from '../session/session.ts';
import { MAX_WAITERS } from './presence.ts';

/** An instance, with what only its own process knows about local turns. */
export interface Inspector {
  readonly session: Session;
  /** Returns the instance's objects for acquiring, of which only `cohorts` is needed here. */
  readonly partsForCall: () => {
    /** The instance's local queues (`acquire/cohort/`). */
    readonly cohorts: {
      waitersOf(subject: Subject): readonly LocalWaiter[];
      /** The running turns. `firstToken` is the token under which the server knows the shared lease. */
      turnsOf(subject: Subject): readonly (Turn & { readonly firstToken: number })[];
    };
  };
}

interface LocalWaiter {
  readonly waitedMs: number;
  readonly target: { readonly permits: number };
  readonly details: { readonly limitPart?: string | undefined };
}

interface KnownWaiter extends PublicCaller {
  readonly waitedMs: number;
  readonly unconfirmed?: true;
}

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
  // If the server lists no waiter of ours, this is -1, which puts the local waiters first.
  const queued = waiters.findIndex((one) => one.clientId === clientId);
  const own = local.map(({ waitedMs, target, details: { limitPart = '' } }) => ({
    ...publicCaller(clientId + limitPart),
    waitedMs,
    permits: target.permits,
  }));
  const all = [...waiters.slice(0, queued + 1), ...own, ...waiters.slice(queued + 1)];
  return { waiters: all.slice(0, MAX_WAITERS), queueLength: queueLength + local.length };
}
