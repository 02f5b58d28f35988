/**
 * The difference between a server's clock and ours, for each channel. A grant that comes as a message says
 * when it began by the server's clock. Each reading is wrong by the time that its reply took. A process that
 * begins thousands of waits at once reads most replies late, so the best reading of the last seconds is used
 * for all.
 */
import { aheadMs, type ClockPair } from '../protocol/validity.ts';

/** A reading is used for this long, since the clocks drift apart and may be set. */
const MAX_AGE_MS = 5_000;

interface ClockReading extends ClockPair {
  /**
   * How many connections had been lost by then. After a reconnect it may be another server with another
   * clock.
   */
  readonly drops: number;
}

export class ServerClocks {
  private readonly readings = new Map<string, ClockReading>();

  learn(channel: string, reading: ClockReading): void {
    const best = this.readings.get(channel);
    const counts = best?.drops === reading.drops && reading.ours - best.ours < MAX_AGE_MS;
    if (!counts || aheadMs(reading) >= aheadMs(best)) this.readings.set(channel, reading);
  }

  of(channel: string): ClockPair | undefined {
    return this.readings.get(channel);
  }

  /** The ticket that a request would have got if it had been sent at that time, on the monotonic clock. */
  ticketAt(channel: string, at: number): string | undefined {
    const clocks = this.of(channel);
    return clocks && String(Math.round(clocks.serverUs + (at - clocks.ours) * 1000));
  }
}
