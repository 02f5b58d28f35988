/**
 * What a caller tells the server when it gives up, in the queue or during its work. From these reports, the
 * server decides whether a queue is overloaded: see `lua/parts/overload.lua`.
 */
import { onAbort } from '../util/abort.ts';
import type { Clock } from '../util/clock.ts';

/**
 * @param reason the error of the wait, or the reason of the caller's signal
 * @param patienceMs how long after its call it gave up
 * @param agoMs how long ago that was
 */
export function gaveUpText(reason: unknown, patienceMs: number, agoMs = 0): string {
  // `AbortSignal.timeout()` aborts with a `TimeoutError`, and `waitMs` ends with an `AcquireTimeoutError`.
  const isTimeout = /TimeoutError$/.test(String((reason as Partial<Error> | null | undefined)?.name));
  return `${isTimeout ? 'timeout' : 'abort'} ${Math.floor(patienceMs) + 1} ${Math.floor(agoMs)}`;
}

/** Notices whether a holder's own signal aborts, and when: the release may come much later. */
export class AbortWatch {
  readonly stop: () => void;
  private abortedAt: number | undefined;

  constructor(
    private readonly signal: AbortSignal,
    private readonly clock: Clock,
    private readonly calledAt: number,
  ) {
    this.stop = onAbort(signal, () => {
      this.abortedAt = clock.now();
    });
  }

  get report(): string | undefined {
    const { signal, abortedAt, calledAt, clock } = this;
    if (abortedAt === undefined) return undefined;
    return gaveUpText(signal.reason, abortedAt - calledAt, clock.now() - abortedAt);
  }
}
