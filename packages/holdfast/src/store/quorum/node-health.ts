/**
 * Warns of a node that keeps failing while the others form a majority, since no call would tell. It has no
 * timer: each further failure checks how long that has lasted.
 */
import { ConnectionError, GivenUpError } from '../../errors.ts';
import { failureError } from '../../failure/explain.ts';
import type { Clock } from '../../util/clock.ts';

const WARN_AFTER_MS = 10_000;

export class NodeHealth {
  /** Since when it has given no reply. */
  private silentSince: number | undefined;
  /** Since when it has refused writes. A node that is full or read-only still replies to other requests. */
  private refusingSince: number | undefined;
  private lastSilence: Error | undefined;
  private isReported = false;

  constructor(
    private readonly clock: Clock,
    private readonly report: (problem: string) => void,
  ) {}

  replied(hasWritten: boolean): void {
    this.silentSince = undefined;
    this.lastSilence = undefined;
    if (hasWritten) this.refusingSince = undefined;
    if (this.refusingSince === undefined) this.isReported = false;
  }

  /** @param error `undefined` if the node was not asked, because it is down */
  failed(error: unknown, isWrite: boolean): void {
    const cause = error instanceof GivenUpError ? error.cause : error;
    // A request that was cancelled before its first attempt had failed says nothing about the node.
    if (error !== undefined && cause === undefined) return;
    const now = this.clock.now();
    const reason =
      cause === undefined ? undefined : failureError(cause, undefined, now - (this.silentSince ?? now));
    if (isWrite && reason !== undefined && !(reason instanceof ConnectionError)) {
      this.refusingSince ??= now;
      this.check(now - this.refusingSince, reason);
    } else {
      this.silentSince ??= now;
      this.lastSilence = reason ?? this.lastSilence;
      this.check(now - this.silentSince, this.lastSilence);
    }
  }

  private check(failedMs: number, last: Error | undefined): void {
    if (this.isReported || failedMs < WARN_AFTER_MS) return;
    this.isReported = true;
    this.report(
      `has refused or ignored requests for ${Math.round(failedMs / 1000)} s. The other nodes still form a majority, but another failure may stop all locks. Its last error: ${last?.message ?? 'no reply'}`,
    );
  }
}
