/** Closes an instance. Running functions may finish first; then everything is released. */

import type { Context } from './acquire/context.ts';
import { disableTrackingIfIdle } from './lease/async-context.ts';
import { atMost } from './util/deadline.ts';
import { stopUnusedTimer } from './util/lazy-timeout.ts';
import { realImmediate } from './util/real-timers.ts';

/** Added to the deadline, so that a release that times out can still report that before `close` settles. */
const GRACE_MS = 50;

export async function close(context: Context, drainMs: number): Promise<void> {
  const { session } = context;
  const { waiters } = context.partsForCall();
  if (drainMs > 0 && !session.closed) await drain(context, drainMs);
  session.shutDown('closed');
  session.running.giveUp();
  const ending = Promise.all(session.leases.all().map((lease) => lease.end('closed'))).then(() =>
    session.idle(),
  );
  // One limit for all: several commands in a row could each take up to `commandTimeoutMs`. Leases that are
  // not released by then expire.
  await atMost(session.commandTimeoutMs + GRACE_MS, ending);
  await waiters.close();
  session.reconnects.stop();
  session.store.detach();
  stopUnusedTimer();
  disableTrackingIfIdle();
}

/**
 * From now on only callers that hold something may acquire more, since a running function may need that to
 * finish.
 */
async function drain({ session }: Context, drainMs: number): Promise<void> {
  session.shutDown('draining');
  // The function of a `use` whose lease has just arrived begins in this turn, and counts as running.
  await new Promise<void>((resolve) => realImmediate(resolve));
  await atMost(drainMs, session.running.none());
  // A second `close()` ends the drain on purpose.
  if (!session.closed) session.running.warnIfUnfinished(session.events);
}
