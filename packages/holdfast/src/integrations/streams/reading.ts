/**
 * The reading of one source under a lease, whatever kind of stream its consumer sees. It reads only on
 * demand, and buffers nothing.
 *
 * | event                                | source    | lease                    | consumer                  |
 * |--------------------------------------|-----------|--------------------------|---------------------------|
 * | the source ends                      |           | released                 | the end, after that       |
 * | the consumer stops                   | cancelled | released after the above | waits for both            |
 * | the source fails, or it is abandoned | cancelled | released after the above | the error                 |
 * | the lease is lost                    | cancelled | released at once         | `LeaseLostError`, at once |
 */
import { onAbort } from '../../util/abort.ts';
import { withResolvers } from '../../util/resolvers.ts';
import { outliveRequest } from '../../util/runtime.ts';
import { watchForLeak, weakly } from './leaks.ts';
import type { OpenLease } from './open-lease.ts';
import { isUpstreamAbort, type Upstream } from './upstream.ts';

export type Step = IteratorResult<unknown, unknown>;

export interface Source {
  next(input?: unknown): PromiseLike<Step> | Step;
  /** Settles when the source has stopped working. */
  cancel(reason: unknown): unknown;
  /** Rejects when the source fails, even between two reads. */
  readonly closed?: Promise<unknown>;
}

export interface StreamLease extends OpenLease {
  /** If it has aborted, a consumer that makes no read for `ABANDONED_MS` is taken to be gone. */
  readonly callerSignal?: AbortSignal | undefined;
  /** Aborted whenever the source is cancelled. Absent in NestJS, where the signal means only a loss. */
  readonly upstream?: Upstream;
}

/**
 * Next.js and Hono drop a response without cancelling it if its client has already left. The signal alone
 * must not end a stream, since it may be a timeout for the wait.
 */
const ABANDONED_MS = 1_000;

const END: Step = { done: true, value: undefined };

export class Reading {
  /** A set, because racing each read against one lasting promise would keep every chunk in memory. */
  private readonly pending = new Set<(error: unknown) => void>();
  private readonly cleanups: (() => void)[] = [];
  /** Resolves when the lease has been released or lost. */
  private readonly over = withResolvers<void>();
  private failure: { readonly error: unknown } | undefined;
  private isStopped = false;
  private failConsumer: ((error: unknown) => void) | undefined;
  private idleTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly source: Source,
    private readonly held: StreamLease,
  ) {}

  /**
   * Starts to watch the lease and the source.
   * @param consumer is held weakly, so that a stream that the program has dropped can be noticed
   * @param fail tells it of a failure between two reads. It must not be a closure over `consumer`.
   */
  start<C extends object>(consumer: C, fail?: (consumer: C, error: unknown) => void): C {
    const { lease, callerSignal } = this.held;
    if (fail !== undefined) this.failConsumer = weakly(consumer, fail);
    this.source.closed?.catch((error: unknown) => this.fail(error));
    this.cleanups.push(
      watchForLeak(consumer, lease, () => this.fail(new Error('nobody can read this stream'))),
      onAbort(callerSignal, () => this.watchIdle()),
      () => clearTimeout(this.idleTimer),
    );
    this.cleanups.push(onAbort(this.lossSignal, () => this.lose()));
    return consumer;
  }

  /** Whether a read is in progress. */
  get isWaiting(): boolean {
    return this.pending.size > 0;
  }

  /** Rejects with the source's error, or with the `LeaseLostError`. */
  async read(step: () => PromiseLike<Step> | Step = () => this.source.next()): Promise<Step> {
    try {
      if (!this.isOpen()) return END;
      const result = await this.interruptibly(step);
      if (!this.isOpen()) return END;
      if (result.done) await this.finish();
      return result;
    } catch (error) {
      // A cancelled source may reject the read that was in progress.
      if (this.isStopped && this.failure === undefined) return END;
      this.fail(error);
      await this.over.promise;
      throw this.failure?.error;
    }
  }

  /** For a synchronous source, whose consumer cannot wait for the release. */
  readNow(step: () => Step): Step {
    try {
      if (!this.isOpen()) return END;
      const result = this.held.run(step);
      if (result.done) this.finish().catch(ignore);
      return result;
    } catch (error) {
      this.fail(error);
      throw error;
    }
  }

  /** Cancels the source, and then releases the lease. Rejects if the source's cleanup does. */
  stop(reason?: unknown): Promise<void> {
    if (this.isStopped) return this.over.promise;
    // Set first, since cancelling runs the user's code, which may stop the stream again.
    this.isStopped = true;
    const stopped = this.cancel(reason);
    const release = () => this.release().then(ignore, ignore);
    outliveRequest(stopped.then(release, release));
    return Promise.race([stopped, this.over.promise]).finally(() => this.over.promise);
  }

  fail(error: unknown): void {
    if (this.isStopped) return;
    this.failure = { error };
    this.stop(error).catch(ignore);
    for (const reject of this.pending) reject(error);
    // A read in progress reports the error itself, after the release.
    if (this.pending.size === 0) this.failConsumer?.(error);
  }

  private get lossSignal(): AbortSignal {
    return this.held.upstream?.lossSignal ?? this.held.lease.signal;
  }

  /** @throws the error with which the reading has failed */
  private isOpen(): boolean {
    // Reading `aborted` checks the clock, and so calls `lose` if the lease has expired unnoticed.
    if (!this.isStopped && this.lossSignal.aborted) this.lose();
    if (this.failure !== undefined) throw this.failure.error;
    return !this.isStopped;
  }

  private async interruptibly(step: () => PromiseLike<Step> | Step): Promise<Step> {
    const { promise, resolve, reject } = withResolvers<Step>();
    this.pending.add(reject);
    clearTimeout(this.idleTimer);
    try {
      this.held.run(async () => await step()).then(resolve, reject);
      return await promise;
    } finally {
      this.pending.delete(reject);
      this.watchIdle();
    }
  }

  private watchIdle(): void {
    const { callerSignal } = this.held;
    if (!callerSignal?.aborted || this.pending.size > 0 || this.isStopped) return;
    this.idleTimer = setTimeout(() => this.fail(callerSignal.reason), ABANDONED_MS);
  }

  /** The reply to the release may be the first news of a loss. */
  private async finish(): Promise<void> {
    this.isStopped = true;
    try {
      await this.release();
    } catch (error) {
      this.failure = { error };
      throw error;
    }
  }

  private async cancel(reason: unknown): Promise<void> {
    const cancelled = this.held.run(async () => await this.source.cancel(reason));
    // Without waiting for the source, which may be blocked until its signal aborts.
    this.held.run(() => this.held.upstream?.abort());
    try {
      await cancelled;
    } catch (error) {
      if (!isUpstreamAbort(error)) throw error;
    }
  }

  /** Waits neither for a source that ignores its cancellation, nor for a server that may be down. */
  private lose(): void {
    const error: unknown = this.lossSignal.reason;
    this.fail(error);
    this.failure ??= { error };
    for (const reject of this.pending) reject(error);
    this.release().catch(ignore);
    this.over.resolve();
  }

  private release(): Promise<unknown> {
    for (const cleanup of this.cleanups.splice(0)) cleanup();
    return this.held.close().finally(this.over.resolve);
  }
}

function ignore(): void {}
