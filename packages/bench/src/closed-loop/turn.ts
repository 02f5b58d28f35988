/** One acquire, hold and release. Times are from `nowMs`. */
export interface Turn {
  readonly requestedAt: number;
  /** How many permits it takes. Default 1. */
  readonly permits?: number;
  /** When the library gave up. The worker retries at once. */
  readonly failedAt: number[];
  /** Absent if it was still waiting at the end. */
  acquiredAt?: number;
  /** Just before the release, or the end of the run. */
  releasedAt?: number;
  /** The release rejected. */
  releaseFailed?: true;
}
