/**
 * Measures how long a server has been silent. Time in which this process was blocked does not count: it could
 * not have read a reply then, and may not even have written the request.
 *
 * The time is divided into a few ticks. A tick that comes late shows a block, so one block counts as one tick
 * at most, and a process that is always busy still times out after that many turns of its event loop.
 */
import { LazyTimeout, type Timed } from './lazy-timeout.ts';

const MAX_TICKS = 8;
const MIN_TICK_MS = 25;
/** Timers of an idle process are late by less than this. */
const ON_TIME_MS = 20;

/** For how long the event loop was blocked, judging by a timer that was due at `dueAt`. */
export function blockedSince(dueAt: number): number {
  const lateMs = performance.now() - dueAt;
  return lateMs > ON_TIME_MS ? lateMs : 0;
}

export class SilenceTimer implements Timed {
  private readonly tickMs: number;
  private ticksLeft: number;
  private tickAt: number;
  private pastBlocksMs = 0;
  private timeout: LazyTimeout;

  /**
   * Calls `timed.timeUp()` after `ms` of silence, unless it is cleared before.
   * @param keepsAlive whether the timer keeps the process alive
   * @param now saves reading the clock, if the caller has just done so
   */
  constructor(
    private readonly timed: Timed,
    ms: number,
    private readonly keepsAlive = true,
    now = performance.now(),
  ) {
    this.ticksLeft = Math.max(1, Math.min(MAX_TICKS, Math.floor(ms / MIN_TICK_MS)));
    this.tickMs = Math.max(0, ms) / this.ticksLeft;
    this.tickAt = now + this.tickMs;
    this.timeout = new LazyTimeout(this, this.tickAt, keepsAlive);
  }

  /** How much of the time so far has not counted. */
  get blockedMs(): number {
    return this.pastBlocksMs + (this.ticksLeft > 0 ? blockedSince(this.tickAt) : 0);
  }

  clear(): void {
    this.timeout.clear();
  }

  /** @internal */
  timeUp(): void {
    const blockedMs = blockedSince(this.tickAt);
    this.pastBlocksMs += blockedMs;
    this.tickAt += blockedMs + this.tickMs;
    if (--this.ticksLeft === 0) this.timed.timeUp();
    else this.timeout = new LazyTimeout(this, this.tickAt, this.keepsAlive);
  }
}
