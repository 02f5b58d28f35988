/**
 * When the dashboard has been polling. At any other time, a timeline has no data: no tab was open, Redis did
 * not reply, or this process was stalled. Times are by the server's clock, in ms since the epoch.
 */

export interface Span {
  readonly from: number;
  /** Missing while the span lasts. */
  to?: number;
  /** Set if some locks could not be listed, so that a lock without a row may not have been free. */
  readonly partial: boolean;
}

const MAX_SPANS = 100;
/** A poll that comes this much later than planned leaves a gap. */
const LATE_POLL_MS = 5_000;

export class Coverage {
  readonly spans: Span[] = [];
  /** The time of the last successful poll. */
  lastMs = 0;

  /** Whether a poll at this time continues the last one, which had planned a pause of `pauseMs`. */
  continues(nowMs: number, pauseMs: number): boolean {
    return this.open !== undefined && nowMs - this.lastMs <= pauseMs + LATE_POLL_MS;
  }

  polled(nowMs: number, partial: boolean): void {
    if (this.open?.partial !== partial) {
      this.interrupt();
      this.spans.push({ from: nowMs, partial });
      if (this.spans.length > MAX_SPANS) this.spans.shift();
    }
    this.lastMs = nowMs;
  }

  interrupt(): void {
    const { open } = this;
    if (open !== undefined) open.to = this.lastMs;
  }

  private get open(): Span | undefined {
    const last = this.spans.at(-1);
    return last?.to === undefined ? last : undefined;
  }
}
