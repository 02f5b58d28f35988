/**
 * Renews a drop-in's lock in the background, for redlock's `using` and for redis-semaphore. Holdfast's
 * watchdog cannot do that: the lock may be in another library's format, or a subclass may override `extend`.
 *
 * | state    | when the timer fires      | next state                                                   |
 * |----------|---------------------------|--------------------------------------------------------------|
 * | waiting  | a renewal starts          | renewing                                                     |
 * | renewing | the lock is reported lost | waiting after a success or a retryable error; else stopped   |
 * | stopped  | (no timer)                | none; `stop()` leads here from any state                     |
 */
import { MAX_WAIT_MS } from '../../options/values.ts';
import { realImmediate } from '../../util/real-timers.ts';

/** The longest pause before a failed renewal is retried. */
const RETRY_MS = 100;
/** Timers fire late, and the loss has to be reported before the expiry. */
const TIMER_SLACK_MS = 5;

export interface Renewable {
  readonly intervalMs: number;
  /** The part of the first interval that has already passed. */
  readonly heldMs?: number | undefined;
  /** Whether the timers keep the process alive. */
  readonly ref: boolean;
  remainingMs(): number;
  renew(): Promise<void>;
  /** Whether an error of `renew` means that the lock is gone. After other errors it is retried. */
  isLoss(error: unknown): boolean;
  /**
   * Called at most once, and not after `stop()`. Without an error, the lock has expired before a renewal
   * succeeded.
   */
  lost(error?: unknown): void;
}

export class KeepAlive {
  /** The latest renewal, which a caller can await before it releases. It is `undefined` before the first. */
  renewal: Promise<void> | undefined;
  /** Replaced at each change of state (see the table above), and cleared by `stop()`. */
  private timer: NodeJS.Timeout | undefined;
  /** By `performance.now()`. It is set at the start and after each successful renewal. */
  private expiresAt = 0;
  /** Set for good by `stop()`, so that a renewal in flight neither sets a timer nor reports a loss. */
  private stopped = false;

  constructor(private readonly lock: Renewable) {
    this.schedule(lock.heldMs);
  }

  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
  }

  private get remainingMs(): number {
    return this.expiresAt - TIMER_SLACK_MS - performance.now();
  }

  private schedule(heldMs = 0): void {
    this.expiresAt = performance.now() + this.lock.remainingMs();
    const intervalMs = this.lock.intervalMs - heldMs;
    const { remainingMs } = this;
    // If the interval would end near or after the expiry, the renewal comes halfway to the expiry instead.
    this.renewAfter(remainingMs <= intervalMs * 1.1 ? remainingMs / 2 : intervalMs);
  }

  private renewAfter(ms: number): void {
    this.setTimer(ms, () => {
      this.renewal = this.renew();
    });
  }

  private async renew(): Promise<void> {
    const { expiresAt } = this;
    // Reports the loss if this renewal has not succeeded by the expiry. The immediate lets Node first read a
    // reply that has already arrived, which changes `expiresAt`. It is a real one, so that advancing fake
    // timers does not lose a lock whose renewal is about to resolve.
    this.setTimer(this.remainingMs, () => realImmediate(() => this.expiresAt === expiresAt && this.lose()));
    try {
      await this.lock.renew();
      this.schedule();
    } catch (error) {
      if (this.lock.isLoss(error) || this.remainingMs <= 0) this.lose(error);
      else this.renewAfter(Math.min(RETRY_MS, this.remainingMs / 2));
    }
  }

  private lose(error?: unknown): void {
    if (this.stopped) return;
    this.stop();
    this.lock.lost(error);
  }

  private setTimer(ms: number, callback: () => void): void {
    clearTimeout(this.timer);
    if (this.stopped) return;
    this.timer = setTimeout(callback, ms > 0 ? Math.min(ms, MAX_WAIT_MS) : 0);
    if (!this.lock.ref) this.timer.unref();
  }
}
