/** What has kept a lease from being renewed since the server last confirmed it, for its `LeaseLostError`. */
import { ConnectionError } from '../errors.ts';
import { isSlotMoving } from '../failure/classify.ts';

export class RenewalDelays {
  /** How late the lease's timers were. A block may have begun before a timer was due. */
  blockedMs = 0;
  /** For how long a renewal was outstanding while the process was running. */
  unansweredMs = 0;
  lastError: unknown;

  /**
   * Names the largest delay, and its remedy.
   * @param roundTripMs how much of the lease was used up when its last confirmation arrived
   */
  explain(roundTripMs: number): string {
    const { blockedMs, unansweredMs, lastError } = this;
    const longestMs = Math.max(blockedMs, unansweredMs, roundTripMs);
    const time = `${Math.round(longestMs)} ms`;
    if (longestMs === blockedMs)
      return `the event loop was blocked, or the process paused, for at least ${time}, so split up synchronous work or raise ttlMs`;
    if (longestMs === roundTripMs) return `its last round trip took ${time}, so raise ttlMs`;
    if (
      lastError instanceof Error &&
      (!(lastError instanceof ConnectionError) || isSlotMoving(lastError.cause))
    )
      return `its renewals failed for ${time} (${lastError.message})`;
    return `Redis did not reply for ${time}, so check the connection or raise ttlMs`;
  }
}
