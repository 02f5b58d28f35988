const WARN_AFTER_MS = 3_000;
/** An overloaded server catches up for moments, which must not bring a new warning each time. */
export const OVER_AFTER_MS = 10_000;

/** Adds up the time for which a server is behind, to warn once for each incident. */
export class Episode {
  private behindMs = 0;
  private countedUpTo = -Infinity;
  private hasWarned = false;

  fellBehind(now: number): void {
    if (now - this.countedUpTo > OVER_AFTER_MS) {
      this.behindMs = 0;
      this.hasWarned = false;
    }
    this.countedUpTo = now;
  }

  /** Records that it is still behind. Returns whether the warning is due. */
  continues(now: number): boolean {
    this.behindMs += now - this.countedUpTo;
    this.countedUpTo = now;
    if (this.hasWarned || this.behindMs < WARN_AFTER_MS) return false;
    this.hasWarned = true;
    return true;
  }
}
