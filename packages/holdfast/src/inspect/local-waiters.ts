/** Callers of this process that wait for others of it (`localTurns`): the server does not know them. */

import type { Subject } from '../errors.ts';
import type { Turn } from '../protocol/grant.ts';
import type { Session } from '../session/session.ts';

/** An instance, with what only its own process knows about local turns. */
export interface Inspector {
  readonly session: Session;
  readonly cohorts: {
    waitersOf(
      subject: Subject,
    ): readonly { readonly waitedMs: number; readonly target: { readonly permits?: number } }[];
    turnsOf(subject: Subject): readonly (Turn & { readonly firstToken: number })[];
  };
}

interface KnownWaiter {
  readonly clientId: string;
  readonly waitedMs: number;
}

/** As many as an inspection shows. */
const MOST = 100;

/**
 * The queue with those of this process. They come right behind the one that polls the server for all of them, or in front where this process has the lock.
 * @param waiters as the server tells them, the first 100
 */
export function withLocalWaiters<W extends KnownWaiter>(
  { session, cohorts }: Inspector,
  subject: Subject,
  { waiters, queueLength }: { readonly waiters: readonly W[]; readonly queueLength: number },
): {
  readonly waiters: readonly (W | (KnownWaiter & { readonly permits: number }))[];
  readonly queueLength: number;
} {
  const here = cohorts.waitersOf(subject);
  if (here.length === 0) return { waiters, queueLength };
  const { clientId } = session;
  const queued = waiters.findIndex((one) => one.clientId === clientId);
  const own = here.map(({ waitedMs, target }) => ({ clientId, waitedMs, permits: target.permits ?? 1 }));
  const all = [...waiters.slice(0, queued + 1), ...own, ...waiters.slice(queued + 1)];
  return { waiters: all.slice(0, MOST), queueLength: queueLength + here.length };
}
