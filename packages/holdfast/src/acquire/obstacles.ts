/**
 * Remembers what has kept an acquire from its lease: other holders, or failures. The error at its end says
 * which.
 */
import { AcquireTimeoutError, ConnectionError, type Subject } from '../errors.ts';
import { withTotalElapsed } from '../failure.ts';
import type { Outage } from './outage.ts';

/** If failures began less than this before the end of the wait, they were not the reason why it failed. */
const FAILING_MS = 250;

export const FOREIGN_VALUE = `its Redis key holds a value that Holdfast did not write and that has no expiry; if that is your application's data, set a prefix or use a name like "lock:..."`;

export class Obstacles {
  /** Why the last reply brought no usable lease, unless it was ordinary contention. */
  why: string | undefined;
  /** True if the last reply was that others are in the way. */
  private refused = false;
  private refusedAt = -Infinity;
  private lastError: unknown;
  private failingSince = Infinity;

  get wasRefused(): boolean {
    return this.refused;
  }

  /** The error of the last request, unless the server has replied since. */
  get failure(): unknown {
    return this.failingSince < Infinity ? this.lastError : undefined;
  }

  othersHoldIt(now: number): void {
    this.refused = true;
    this.refusedAt = now;
    this.failingSince = Infinity;
  }

  /** Other callers of this process are waiting. That shows contention only while they get replies. */
  othersWait(now: number, outage: Outage | undefined): void {
    if (!outage?.isLong) this.othersHoldIt(now);
  }

  failed(error: unknown, now: number): void {
    this.lastError = error;
    this.failingSince = Math.min(this.failingSince, now);
  }

  /**
   * The server has granted the lock.
   * @param why set if the grant had expired when it arrived
   */
  overcome(why?: string): void {
    this.why = why;
    this.refused = false;
    this.failingSince = Infinity;
  }

  /** Whether the server has said within the last `ms` that others hold it. */
  isHeld(now: number, ms: number): boolean {
    return this.refused && now - this.refusedAt < ms;
  }

  /**
   * The error is an `AcquireTimeoutError` if the last reply was that others hold the lock, even if there were
   * failures in the last moments.
   */
  timeoutError(subject: Subject, now: number, waitedMs: number, isBehindOthers = false): unknown {
    const isAnswering = now - this.failingSince <= FAILING_MS;
    if (isAnswering && !this.refused && this.why !== undefined) return new ConnectionError(this.why, subject);
    // A caller behind others of its process blames them, unless all that the server has done is fail.
    const isTaken = this.refused || (isBehindOthers && this.lastError === undefined);
    if (isTaken && isAnswering) return new AcquireTimeoutError(subject, waitedMs, this.why);
    return withTotalElapsed(this.lastError, subject, waitedMs);
  }
}
