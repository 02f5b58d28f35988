/** Cleanup steps, run in reverse order however the program exits, each with a timeout. */
export class Cleanup {
  private readonly steps: (() => unknown)[] = [];
  private running: Promise<void> | undefined;

  /** A step added after cleanup has started runs immediately. */
  add(step: () => unknown): void {
    if (this.running) void withTimeout(step);
    else this.steps.push(step);
  }

  /** Idempotent; all calls share one run. Never rejects. */
  run(): Promise<void> {
    this.running ??= this.runAll();
    return this.running;
  }

  private async runAll(): Promise<void> {
    for (let step = this.steps.pop(); step; step = this.steps.pop()) await withTimeout(step);
  }
}

const STEP_MS = 4_000;

async function withTimeout(step: () => unknown): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, STEP_MS);
  });
  const done = (async () => step())().catch(() => {});
  await Promise.race([done, late]);
  clearTimeout(timer);
}
