/**
 * Warns of a node that keeps failing while the others form a majority, since no call would tell. It has no
 * timer: each further failure checks how long that has lasted.
 */
import { ConnectionError, GivenUpError } from '../../errors.ts';
import { failureError } from '../../failure/explain.ts';
import type { Clock } from '../../util/clock.ts';

const WARN_AFTER_MS = 10_000;
/**
 * A node has room again if it refuses nothing for this long after a write. The write alone proves little:
 * a full node accepts one whenever a key has expired. Once it has accepted as many writes as it has refused,
 * the time counts from its last refusal, so that a pause before the writes counts too.
 */
const RECOVERY_MS = 2_000;
/** How long a node that was down gets for the reply that shows that it is back. */
const REPLY_MS = 1_000;

/** A run of failures of one kind. */
interface Failing {
  readonly since: number;
  lastAt: number;
  /** The failures in this run, minus the writes that the node has accepted meanwhile. */
  excess: number;
  /** The first write after the latest pause in the refusals, and the excess before that write. */
  resumed?: { readonly at: number; readonly excess: number };
  lastError: Error | undefined;
  isReported: boolean;
}

export class NodeHealth {
  private silence: Failing | undefined;
  /** A node that is full or read-only refuses writes, but still replies to other requests. */
  private refusal: Failing | undefined;
  /** When the run of refusals ends, unless another comes first. */
  private recoversAt = Infinity;
  private askedAt = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly report: (problem: string) => void,
  ) {}

  asked(sentAt: number): void {
    this.askedAt = sentAt;
  }

  /**
   * @param isWrite whether a node that is full may have refused the request
   * @param hasWritten whether it certainly would have
   */
  replied(isWrite: boolean, hasWritten: boolean): void {
    this.silence = undefined;
    if (this.refusal === undefined || !isWrite) return;
    const now = this.clock.now();
    if (hasWritten) {
      const { lastAt, excess, resumed } = this.refusal;
      const isFirst = resumed === undefined || resumed.at <= lastAt;
      if (isFirst && now - lastAt >= RECOVERY_MS) this.refusal.resumed = { at: now, excess };
      this.refusal.excess--;
      const from = this.refusal.excess > 0 ? now : lastAt;
      this.recoversAt = Math.min(this.recoversAt, from + RECOVERY_MS);
    }
    // Under contention, no reply may be certain for a long time.
    if (now - this.refusal.lastAt >= WARN_AFTER_MS) this.refusal = undefined;
  }

  /** @param error `undefined` if the node was not asked, because it is down */
  failed(error: unknown, isWrite: boolean): void {
    const cause = error instanceof GivenUpError ? error.cause : error;
    // A request that was cancelled before its first attempt had failed says nothing about the node.
    if (error !== undefined && cause === undefined) return;
    const now = this.clock.now();
    if (now >= this.recoversAt) this.refusal = undefined;
    const silentMs = now - (this.silence?.since ?? now);
    const reason = cause === undefined ? undefined : failureError(cause, undefined, silentMs);
    const kind =
      isWrite && reason !== undefined && !(reason instanceof ConnectionError) ? 'refusal' : 'silence';
    const failing = this[kind] ?? {
      since: now,
      lastAt: now,
      excess: 0,
      lastError: undefined,
      isReported: false,
    };
    this[kind] = failing;
    if (kind === 'refusal') this.recoversAt = Infinity;
    failing.lastAt = now;
    failing.excess++;
    failing.lastError = reason ?? failing.lastError;
    const failedMs = now - failing.since;
    if (failing.isReported || failedMs < WARN_AFTER_MS || mayHaveRecovered(failing, now)) return;
    // A node counts as down until it replies, although it may have returned long before it was asked again.
    if (error === undefined && now - this.askedAt < REPLY_MS) return;
    // A node that refuses every request has both kinds of failure in one outage.
    const isKnown =
      this.silence?.isReported || (this.refusal?.isReported && now - this.refusal.lastAt < WARN_AFTER_MS);
    failing.isReported = true;
    if (isKnown) return;
    this.report(
      `has refused or ignored requests for ${Math.round(failedMs / 1000)} s. The other nodes still form a majority, but another failure may stop all locks. Its last error: ${failing.lastError?.message ?? 'no reply'}`,
    );
  }
}

/**
 * Whether the node may have had room during a pause in the last ten seconds. If it had stayed full, it would
 * have refused most writes since.
 */
function mayHaveRecovered({ resumed, excess }: Failing, now: number): boolean {
  return resumed !== undefined && now - resumed.at < WARN_AFTER_MS && excess <= resumed.excess;
}
