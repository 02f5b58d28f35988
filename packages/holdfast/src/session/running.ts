/** Counts work in progress, so that `close()` can wait for it. */
export class Running {
  private count = 0;
  private readonly waiting = new Set<() => void>();

  begin(): void {
    this.count++;
  }

  end(): void {
    this.count--;
    if (this.count === 0 && this.waiting.size > 0) this.giveUp();
  }

  /** Resolves when nothing is running, or at a call of `giveUp`. */
  none(): Promise<void> {
    return this.count === 0 ? Promise.resolve() : new Promise((resolve) => this.waiting.add(resolve));
  }

  /** Ends the waits of `none`, although work may still be running. */
  giveUp(): void {
    for (const resolve of this.waiting) resolve();
    this.waiting.clear();
  }
}
