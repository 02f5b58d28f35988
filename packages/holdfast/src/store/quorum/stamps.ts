/**
 * Generates *stamps*, the numbers that attempts over a quorum propose as their fencing tokens. All nodes have
 * to store the same token, so the client chooses it.
 *
 * A node accepts only a stamp above the last one that it accepted, so a counter would do while the nodes keep
 * their data. To keep tokens growing after data loss too, a stamp is a time in µs: the median of the nodes'
 * clocks, estimated from their last replies. A minority of wrong clocks does not affect the median.
 */

import { handedOffAt, MAX_DRIFT } from '../../protocol/validity.ts';
import type { Clock } from '../../util/clock.ts';

/** For how long a reading of a node's clock counts as recent. The estimate falls behind as it ages. */
const MAX_AGE_MS = 1_000;
/** The round-trip time from which saving a round trip matters more than saving work. */
const DISTANT_MS = 25;

interface NodeClockReading {
  readonly serverUs: number;
  /** When the reply arrived, on our monotonic clock. */
  readonly readAt: number;
  readonly sentAt: number;
  /**
   * How far the node's clock is ahead of ours: the maximum observed in the last second. A reply that takes
   * 3 ms to arrive makes the node's clock seem 3 ms earlier than it is, so the maximum is the most accurate.
   */
  readonly aheadUs: number;
  /** When that maximum was observed. */
  readonly aheadSince: number;
}

export class Stamps {
  private readonly readings = new Map<number, NodeClockReading>();
  /** The last stamp that `next` has returned. */
  private last = 0;
  /** These two are computed when they are read, since under load many readings come between two stamps. */
  private cachedAheadUs: number | undefined;
  private cachedRoundTripMs: number | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly majority: number,
  ) {}

  /** Records a reading of a node's clock that has just arrived. Its request was sent at `sentAt`. */
  learn(node: number, serverUs: number, sentAt: number): void {
    const readAt = this.clock.now();
    const aheadUs = serverUs - localUs(readAt);
    const before = this.readings.get(node);
    const keepsPrevious =
      before !== undefined && before.aheadUs > aheadUs && readAt - before.aheadSince < MAX_AGE_MS;
    const [most, since] = keepsPrevious ? [before.aheadUs, before.aheadSince] : [aheadUs, readAt];
    this.readings.set(node, { serverUs, readAt, sentAt, aheadUs: most, aheadSince: since });
    this.cachedAheadUs = undefined;
    this.cachedRoundTripMs = undefined;
  }

  /** The round-trip time of the slowest node in the nearest majority; 0 until a majority has replied. */
  get roundTripMs(): number {
    this.cachedRoundTripMs ??= this.sorted((one) => one.readAt - one.sentAt)[this.majority - 1] ?? 0;
    return this.cachedRoundTripMs;
  }

  /** The median of the nodes' clocks, minus our own; `-Infinity` before the first reading. */
  private get aheadUs(): number {
    this.cachedAheadUs ??= this.sorted((one) => one.aheadUs)[(this.readings.size - 1) >> 1] ?? -Infinity;
    return this.cachedAheadUs;
  }

  private sorted(figureOf: (reading: NodeClockReading) => number): number[] {
    return [...this.readings.values()].map(figureOf).sort((a, b) => a - b);
  }

  /** Whether other callers are likely to overtake a request on its way to the nodes. */
  get isDistant(): boolean {
    return this.roundTripMs >= DISTANT_MS;
  }

  /**
   * Converts a time of the node's clock to ours. The result may be slightly too early, but never too late.
   * `undefined` if there is no reading of that clock.
   */
  oursAt(node: number, serverUs: number): number | undefined {
    const reading = this.readings.get(node);
    if (reading === undefined) return undefined;
    const pair = { ours: reading.sentAt, serverUs: reading.serverUs };
    return handedOffAt(pair, serverUs, this.clock.now(), -Infinity);
  }

  /** Whether there are recent readings of the clocks of a majority. */
  get fresh(): boolean {
    const since = this.clock.now() - MAX_AGE_MS;
    let fresh = 0;
    for (const { readAt } of this.readings.values()) if (readAt > since) fresh++;
    return fresh >= this.majority;
  }

  /** A stamp that is greater than `above` and all earlier ones. */
  next(above: number): number {
    const median = Math.floor(this.aheadUs + localUs(this.clock.now()));
    this.last = Math.max(this.last + 1, above + 1, median);
    return this.last;
  }
}

/**
 * Our clock in µs, slowed down by the possible drift, so that the estimate never gets ahead of the node's
 * clock.
 */
function localUs(ms: number): number {
  return ms * 1000 * (1 - MAX_DRIFT);
}
