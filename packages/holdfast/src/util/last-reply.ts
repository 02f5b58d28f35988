/**
 * When the server last replied to a call that consists of several requests. The last of them may get only a
 * moment before the call's deadline, and its timeout then says nothing about the server.
 */

/** A healthy server may be silent for this long, plus two round trips. */
const NORMAL_SILENCE_MS = 250;

export class LastReply {
  at = -Infinity;
  /** The longest that has been measured. */
  roundTripMs = 0;

  /** Until when silence is no sign of an outage. */
  get healthyUntil(): number {
    return this.healthyAfter(this.at);
  }

  /** The same for a silence that begins at `since`. */
  healthyAfter(since: number): number {
    return since + NORMAL_SILENCE_MS + 2 * this.roundTripMs;
  }

  record(at: number): void {
    this.at = Math.max(this.at, at);
  }

  measure(roundTripMs: number): void {
    this.roundTripMs = Math.max(this.roundTripMs, roundTripMs);
  }
}
