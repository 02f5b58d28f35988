/**
 * The stamps that attempts propose as their fencing tokens. A stamp is the median of the nodes' clocks,
 * estimated from their last replies, or greater if an earlier stamp was. While the nodes keep their data, any
 * greater number would do, since a node accepts no other. The clock makes sure that tokens also grow after
 * the nodes have lost their data. The median is not affected by a minority of wrong clocks.
 */

import { handedOffAt, MAX_DRIFT } from '../../protocol/validity.ts';
import type { Clock } from '../../util/clock.ts';

/** The age up to which a reading of a node's clock is used. The estimate falls behind as it ages. */
const MAX_AGE_MS = 1_000;
/** The round-trip time from which saving a round trip matters more than saving work. */
const DISTANT_MS = 25;

interface NodeClockReading {
  readonly serverUs: number;
  readonly readAt: number;
  readonly sentAt: number;
  /**
   * The node's clock offset: the maximum observed in the last second. Each reply underestimates it by its
   * latency, so the maximum is the most accurate.
   */
  readonly aheadUs: number;
  readonly aheadSince: number;
}

export class Stamps {
  /** How long the nearest majority took for its last readings. */
  roundTripMs = 0;
  private readonly readings = new Map<number, NodeClockReading>();
  private last = 0;
  /** The median of the nodes' clocks, minus our own. */
  private aheadUs = -Infinity;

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
    const ahead = [...this.readings.values()].map((one) => one.aheadUs);
    ahead.sort((a, b) => a - b);
    this.aheadUs = ahead[(ahead.length - 1) >> 1] ?? this.aheadUs;
    const roundTrips = [...this.readings.values()].map((one) => one.readAt - one.sentAt);
    this.roundTripMs = roundTrips.sort((a, b) => a - b)[this.majority - 1] ?? 0;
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
