/**
 * A timeout for what is mostly over within milliseconds: a command that gets its reply, or a lease that is
 * released. At first it has no timer of its own. One shared timer fires after 20 ms, and only timeouts that
 * still exist then get a timer. Making and clearing a timer each time, three for each free lock, took a tenth
 * of the time of acquire and release.
 */

import { backgroundTimeout } from './background.ts';
import { isFake } from './real-timers.ts';
import { type Registered, Registry } from './registry.ts';
import { CALLS_SHARE_WORK } from './runtime.ts';

const SHARED_TIMER_MS = 20;
/**
 * Node's timers cannot wait for longer (24 days). The watchdog checks the time in `timeUp`, and waits on if
 * it came too early.
 */
export const MAX_TIMER_MS = 2 ** 31 - 1;

export interface Timed {
  timeUp(): void;
}

const withoutTimer = new Registry<LazyTimeout>();
/**
 * The `setTimeout` that made the shared timer; `undefined` if there is none. If it is not the current one, a
 * test has switched fake timers on or off, and the shared timer may never fire.
 */
let sharedMadeBy: typeof setTimeout | undefined;
/** When the shared timer fires. */
let sharedAt = 0;
let sharedTimer: NodeJS.Timeout | undefined;

export class LazyTimeout implements Registered {
  registryIndex = -1;
  private timer: NodeJS.Timeout | undefined;

  /**
   * Calls `timed.timeUp()` at `dueAt` (by `performance.now()`) unless it is cleared before.
   * @param keepsAlive whether the timer keeps the process alive
   */
  constructor(
    private readonly timed: Timed,
    private readonly dueAt: number,
    private readonly keepsAlive: boolean,
  ) {
    // A test may clear its fake timers at any time. Losing the shared one would stop the timeouts of all
    // later tests. The end of a request would do the same.
    if (sharedMadeBy !== setTimeout && CALLS_SHARE_WORK && !isFake(setTimeout)) startShared();
    if (sharedMadeBy === setTimeout && dueAt > sharedAt) withoutTimer.add(this);
    else this.start(dueAt - performance.now());
  }

  clear(): void {
    withoutTimer.delete(this);
    clearTimeout(this.timer);
  }

  /** @internal Called by the shared timer: gives this timeout a timer of its own. */
  startOwn(now: number): void {
    withoutTimer.delete(this);
    // The time may be up already if the process was busy or stopped.
    if (this.dueAt <= now) this.timed.timeUp();
    else this.start(this.dueAt - now);
  }

  private start(ms: number): void {
    this.timer = backgroundTimeout(() => this.timed.timeUp(), Math.min(MAX_TIMER_MS, Math.max(1, ms)));
    if (!this.keepsAlive) this.timer.unref();
  }
}

function startShared(): void {
  sharedMadeBy = setTimeout;
  sharedAt = performance.now() + SHARED_TIMER_MS;
  sharedTimer = backgroundTimeout(sharedTimeUp, SHARED_TIMER_MS);
}

/** Stops the shared timer, unless a timeout depends on it. */
export function stopUnusedTimer(): void {
  if (withoutTimer.size > 0 || sharedMadeBy !== setTimeout) return;
  clearTimeout(sharedTimer);
  sharedMadeBy = undefined;
}

function sharedTimeUp(): void {
  sharedMadeBy = undefined;
  const now = performance.now();
  // A `timeUp` may clear other timeouts of this list.
  for (const one of withoutTimer.all()) if (one.registryIndex >= 0) one.startOwn(now);
}
