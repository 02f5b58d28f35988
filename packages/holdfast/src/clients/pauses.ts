import { backoffMs } from '../util/backoff.ts';

const RETRY = { firstMs: 50, maxMs: 1000 };

/** Backoff delays between attempts. They do not keep the process alive, and `end` cuts all of them short. */
export class Pauses {
  readonly #running = new Map<NodeJS.Timeout, () => void>();

  take(attempt: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(
        () => {
          this.#running.delete(timer);
          resolve();
        },
        backoffMs(attempt, RETRY, Math.random()),
      ).unref();
      this.#running.set(timer, resolve);
    });
  }

  end(): void {
    for (const [timer, resolve] of this.#running) {
      clearTimeout(timer);
      resolve();
    }
    this.#running.clear();
  }
}
