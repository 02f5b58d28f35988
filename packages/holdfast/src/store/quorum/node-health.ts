/**
 * Warns of a node that keeps failing while the others form a majority, since no call would tell. It has no
 * timer: each further failure checks how long that has lasted.
 */
import { ConnectionError, GivenUpError } from '../../errors.ts';
import { failureError } from '../../failure/explain.ts';
import type { Clock } from '../../util/clock.ts';

const WARN_AFTER_MS = 10_000;

interface Failing {
  readonly since: number;
  /** The last failure of a request that got no reply. */
  silence?: Error | undefined;
  /** The last error with which it has refused a write. */
  refusal?: Error | undefined;
  isReported: boolean;
}

export class NodeHealth {
  private failing: Failing | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly report: (problem: string) => void,
  ) {}

  /** @param isWrite a node that is full or read-only still replies to other requests */
  replied(isWrite: boolean): void {
    if (isWrite || this.failing?.refusal === undefined) this.failing = undefined;
  }

  /** @param error `undefined` if the node was not asked, because it is down */
  failed(error: unknown, isWrite: boolean): void {
    // A request that was cancelled before its first attempt had failed says nothing about the node.
    if (error instanceof GivenUpError && error.cause === undefined) return;
    const now = this.clock.now();
    this.failing ??= { since: now, isReported: false };
    const { failing } = this;
    if (failing.isReported) return;
    const failedMs = now - failing.since;
    if (error !== undefined) {
      const reason = failureError(error instanceof GivenUpError ? error.cause : error, undefined, failedMs);
      if (isWrite && !(reason instanceof ConnectionError)) failing.refusal = reason;
      else failing.silence = reason;
    }
    if (failedMs < WARN_AFTER_MS) return;
    failing.isReported = true;
    const last = (failing.refusal ?? failing.silence)?.message ?? 'no reply';
    this.report(
      `has refused or ignored requests for ${Math.round(failedMs / 1000)} s. The other nodes still form a majority, but another failure may stop all locks. Its last error: ${last}`,
    );
  }
}
