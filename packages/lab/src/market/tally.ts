/** Counts the operations of one trader, for `runMs` after the first `leadMs`. */
export class Tally {
  done = 0;
  readonly waitsMs: number[] = [];
  retries = 0;
  /**
   * Purchases in which another buyer won the race. The buyer picks another listing at once, and its wait goes
   * on.
   */
  gone = 0;
  /** Operations that timed out. */
  late = 0;
  private readonly from: number;
  readonly until: number;

  constructor(leadMs: number, runMs: number) {
    this.from = performance.now() + leadMs;
    this.until = this.from + runMs;
  }

  get running(): boolean {
    return performance.now() < this.until;
  }

  readonly retried = (): void => {
    if (this.counts) this.retries++;
  };

  missed(outcome: 'gone' | 'late'): void {
    if (this.counts) this[outcome]++;
  }

  /**
   * Called when an operation has ended. If that is after the end of the run, it does not count as done, but
   * its wait up to then does. Otherwise the longest waits would be missing.
   */
  completed(startedAt: number): void {
    if (this.counts) this.done++;
    this.waited(startedAt);
  }

  waited(startedAt: number): void {
    const now = performance.now();
    if (now >= this.from && startedAt < this.until) this.waitsMs.push(Math.min(now, this.until) - startedAt);
  }

  private get counts(): boolean {
    const now = performance.now();
    return now >= this.from && now < this.until;
  }
}
