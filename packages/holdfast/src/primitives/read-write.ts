/**
 * The read-write lock: a name with three sides (`read`, `write`, `upgradeable`), each acquired like a lock.
 * It has no state, so one object may be shared and called concurrently.
 */
import { acquire, noLease, prepare, timedOut } from '../acquire/acquire.ts';
import type { Context } from '../acquire/context.ts';
import { cooling } from '../acquire/cooldown.ts';
import type { Mode, Request } from '../acquire/request.ts';
import { inspectReadWrite, type ReadWriteInspection } from '../inspect/inspect-read-write.ts';
import { runUnder, type TryUseResult, tryRunUnder } from '../lease/use.ts';
import { checkAcquireOptions } from '../options/checks.ts';
import { type LeaseSettings, withLeaseOptions } from '../options/settings.ts';
import type { AcquireOptions } from '../options/types.ts';
import { checkToken } from '../options/values.ts';
import type { ForceReleaseOutcome, Granted } from '../protocol/grant.ts';
import type { ReadWriteMode, StoredReadWrite } from '../store/read-write.ts';
import { forceRelease } from './force-release.ts';
import { type ReadWriteGrant, ReadWriteLease, UpgradeableLease, WriteLease } from './read-write-lease.ts';

export class ReadWrite {
  readonly name: string;
  /** Any number of readers at a time, while there is no writer. */
  readonly read: ReadWriteSide<ReadWriteLease>;
  /** One writer, and nobody else. Its lease can become a reader: `lease.downgrade()`. */
  readonly write: ReadWriteSide<WriteLease>;
  /**
   * A reader, one at a time beside ordinary readers, whose lease can become the writer: `lease.upgrade()`.
   */
  readonly upgradeable: ReadWriteSide<UpgradeableLease>;
  readonly #context: Context;
  readonly #stored: StoredReadWrite;

  /** @internal */
  constructor(context: Context, stored: StoredReadWrite, settings: LeaseSettings) {
    this.name = stored.name;
    this.#context = context;
    this.#stored = stored;
    const place = { context, stored, settings };
    this.read = new ReadWriteSide(place, 'read', (grant) => new ReadWriteLease(grant));
    this.write = new ReadWriteSide(place, 'write', (grant) => new WriteLease(grant));
    this.upgradeable = new ReadWriteSide(place, 'upgradeable', (grant) => new UpgradeableLease(grant));
  }

  /**
   * Who reads, who writes and who waits for what. Changes nothing. One round trip if nobody holds it, else
   * two; one more for every 1,000 leases.
   */
  async inspect(): Promise<ReadWriteInspection> {
    const { session } = this.#context;
    session.assertOpen(this.#stored);
    return await inspectReadWrite(session, this.#stored);
  }

  /**
   * For operators: releases the lease with this fencing token (`inspect` shows it), whatever its mode, on
   * behalf of its holder, and serves waiters in the same step. Resolves with `expired` if there is no such
   * lease. A holder in this instance loses its lease at once. Any other learns of it only at its next
   * renewal, and may keep working until then. Two round trips. Rejects as `inspect` does.
   */
  async forceRelease(fencingToken: number): Promise<ForceReleaseOutcome> {
    checkToken(fencingToken);
    return await forceRelease(this.#context, this.#stored, fencingToken);
  }
}

interface Place {
  readonly context: Context;
  readonly stored: StoredReadWrite;
  readonly settings: LeaseSettings;
}

/** One side of a read-write lock, with the calls of a lock. All sides share one queue. */
export class ReadWriteSide<L extends ReadWriteLease> {
  readonly name: string;
  readonly #place: Place;
  readonly #mode: ReadWriteMode;
  readonly #lease: (grant: ReadWriteGrant) => L;

  /** @internal */
  constructor(place: Place, mode: ReadWriteMode, lease: (grant: ReadWriteGrant) => L) {
    this.name = place.stored.name;
    this.#place = place;
    this.#mode = mode;
    this.#lease = lease;
  }

  /**
   * Waits up to `waitMs` (default 10,000) in strict arrival order. Readers and writers share one queue:
   * adjacent readers are admitted together, and nobody overtakes. One round trip if uncontended; a wait costs
   * one more command.
   *
   * Rejects with `AcquireTimeoutError` if it was blocked for all of `waitMs`, with `signal.reason` if
   * `signal` aborts, with `DeadlockError` if it would wait forever (only for callers that hold something, see
   * `within`), with `WrongTypeError`, `ServerRefusedError` (no memory, no permission, …), `ConnectionError`
   * (no reply) or `ClosedError`. Nothing is left on the server then: no lease, and no place in the queue.
   * @example
   * const lease = await holdfast.readWrite('index').write.acquire();
   * try {
   *   await work(lease.signal);
   * } finally {
   *   await lease.release();
   * }
   */
  async acquire(options?: AcquireOptions): Promise<L> {
    return await this.#acquire(options, 'wait', timedOut);
  }

  /**
   * Does not wait: resolves with the lease, or with `undefined` if there are conflicting holders or any
   * waiters. One round trip. Rejects as `acquire` does, but never for contention. `waitMs` has no effect.
   */
  async tryAcquire(options?: AcquireOptions): Promise<L | undefined> {
    return await this.#acquire(options, 'try', noLease);
  }

  /**
   * Acquires, runs `fn`, and releases however `fn` ends. Rejects with `fn`'s error if it has one, and
   * otherwise with `LeaseLostError` if the lease was lost before `fn` settled, since somebody else may have
   * written at the same time. Watch `lease.signal` in `fn`.
   * @example
   * const result = await holdfast.readWrite('index').read.use(({ signal }) => work(signal));
   */
  use<T>(fn: (lease: L) => T | PromiseLike<T>, options?: AcquireOptions): Promise<T> {
    return runUnder(() => this.acquire(options), fn);
  }

  /**
   * Like `use`, but does not wait. Resolves with `{ acquired: true, value }` after `fn` has run, or with
   * `{ acquired: false }` if there are conflicting holders or any waiters.
   * Rejects as `use` does, but never for contention.
   * @example
   * const { acquired } = await holdfast.readWrite('index').write.tryUse(() => work());
   * if (!acquired) console.log('busy; skipped');
   */
  tryUse<T>(fn: (lease: L) => T | PromiseLike<T>, options?: AcquireOptions): Promise<TryUseResult<T>> {
    return tryRunUnder(() => this.tryAcquire(options), fn);
  }

  async #acquire<T>(
    options: AcquireOptions | undefined,
    mode: Mode,
    ifTaken: (request: Request) => T,
  ): Promise<L | T> {
    checkAcquireOptions(options);
    const { context, stored } = this.#place;
    const side = stored.side(this.#mode);
    const settings = withLeaseOptions(this.#place.settings, options);
    const target = cooling(side, settings, context.session.clock);
    const request = prepare(context, target, settings, options, { mode });
    // A later upgrade waits for the `waitMs` of the lock, not for that of this acquire. It goes first, so a
    // full queue does not stop it.
    const { waitMs } = this.#place.settings;
    const toLease = (granted: Granted) =>
      this.#lease({
        context,
        stored,
        side,
        target,
        granted,
        settings: { ...settings, waitMs, maxWaiters: Infinity },
      });
    return await acquire(context, request, toLease, ifTaken);
  }
}
