/** Deadlines and pauses. A caller waits for each of these timers, so they may keep the process alive. */
import { onAbort } from './abort.ts';
import { LazyTimeout, type Timed } from './lazy-timeout.ts';

export class DeadlineError extends Error {
  override readonly name = 'DeadlineError';
}

export interface Limit {
  /** By the monotonic clock, in ms. */
  readonly deadlineAt: number;
  /** Called with a value that arrives after the deadline. A late rejection is ignored, since the promise has been rejected already. */
  readonly late?: ((value: unknown) => void) | undefined;
}

/** A promise that is settled from outside. It rejects with a `DeadlineError` at its deadline. */
export class Deferred implements Timed {
  readonly promise: Promise<unknown>;
  private settle!: (value: unknown) => void;
  private refuse!: (error: unknown) => void;
  private readonly timeout: LazyTimeout | undefined;
  private isSettled = false;
  private isOver = false;

  constructor(private readonly limit: Limit | undefined) {
    this.promise = new Promise((resolve, reject) => {
      this.settle = resolve;
      this.refuse = reject;
    });
    this.timeout = limit && new LazyTimeout(this, limit.deadlineAt, true);
  }

  resolve(value: unknown): void {
    this.isSettled = true;
    this.timeout?.clear();
    if (this.isOver) this.limit?.late?.(value);
    else this.settle(value);
  }

  reject(error: unknown): void {
    this.isSettled = true;
    this.timeout?.clear();
    this.refuse(error);
  }

  /** @internal */
  timeUp(): void {
    afterPendingIo(() => this.isSettled || this.giveUp());
  }

  private giveUp(): void {
    this.isOver = true;
    this.refuse(new DeadlineError('timed out'));
  }
}

/**
 * Calls `then` after the process has read all that its sockets have received by now. Node runs timers before it reads sockets, so if the
 * process was busy at a deadline, the reply may have been there in time.
 */
export function afterPendingIo(then: () => unknown): void {
  setImmediate(then);
}

/** Resolves after `ms`, or as soon as `signal` aborts. Never rejects. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      forget();
      resolve();
    };
    const timer = setTimeout(done, ms);
    let forget = () => {};
    forget = onAbort(signal, done);
  });
}
