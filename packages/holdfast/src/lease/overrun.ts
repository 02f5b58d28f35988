/** A function that ignores its signal outlives `maxHoldMs` unnoticed, since its call has not settled yet. */
import type { Session } from '../session/session.ts';
import type { Target } from '../store/target.ts';
import { backgroundTimeout } from '../util/background.ts';
import { prefixed } from '../util/messages.ts';

/** A function has another `maxHoldMs` to stop, within these bounds. */
const MIN_GRACE_MS = 1_000;
const MAX_GRACE_MS = 10_000;

/** Warns once for each name, unless the returned timer is cleared in time. */
export function warnOfOverrun(session: Session, target: Target, maxHoldMs: number): NodeJS.Timeout {
  const graceMs = Math.min(Math.max(maxHoldMs, MIN_GRACE_MS), MAX_GRACE_MS);
  const what = `a function is still running ${graceMs} ms after maxHoldMs (${maxHoldMs}) ended its lease, so later holders run beside it; pass the lease's signal on to the work, or raise maxHoldMs`;
  return backgroundTimeout(() => {
    if (!session.closed) session.events.warn('HOLDFAST_STILL_RUNNING', prefixed(target, what), target.key);
  }, graceMs).unref();
}
