/**
 * Watches that have not started yet. A note has to list all waits under its lease: any of them may let the
 * holder go on, so a partial list could show a deadlock that does not exist. A watch is therefore delayed only
 * while none of its leases has a note.
 */

import type { Hold } from '../lease/hold.ts';
import { backgroundTimeout } from '../util/background.ts';
import { isWaiting } from './lease-note.ts';

/** Starts a watch, and returns the function that stops it. */
type StartWatch = () => (() => void) | undefined;

interface LateWatch {
  readonly within: readonly Hold[];
  start(): void;
}

const pending = new WeakMap<Hold, Set<LateWatch>>();

/** Starts the watch after `delayMs`, or together with any other that shares one of its leases. */
export function scheduleWatch(
  delayMs: number,
  within: readonly Hold[],
  start: StartWatch,
): (() => void) | undefined {
  if (within.length === 0) return undefined;
  if (delayMs === 0 || within.some(({ holderId, target }) => isWaiting(holderId, target.name))) {
    startPending(within);
    return start();
  }
  const timer = backgroundTimeout(() => startPending(within), delayMs).unref();
  let stop: (() => void) | undefined;
  const watch: LateWatch = {
    within,
    start() {
      unschedule();
      stop = start();
    },
  };
  function unschedule(): void {
    clearTimeout(timer);
    for (const hold of within) pending.get(hold)?.delete(watch);
  }
  for (const hold of within) pending.set(hold, (pending.get(hold) ?? new Set()).add(watch));
  return () => {
    unschedule();
    stop?.();
  };
}

function startPending(within: readonly Hold[]): void {
  // The set grows during the loop, since each watch writes notes for its other leases too.
  const noted = new Set(within);
  for (const hold of noted)
    for (const watch of pending.get(hold) ?? []) {
      watch.start();
      for (const other of watch.within) noted.add(other);
    }
}
