/** The exclusive lock: a name and its options. It has no state, so one object may be shared and called concurrently. */
import { acquire, tryOnce, type Wanted } from '../acquire/acquire.ts';
import type { Context } from '../acquire/context.ts';
import { cooling } from '../acquire/cooldown.ts';
import { takeHeld, takeOver } from '../acquire/take-over.ts';
import { heldByCaller } from '../lease/held-by-caller.ts';
import { Hold } from '../lease/hold.ts';
import { Lease } from '../lease/lease.ts';
import { checkFunction, runUnder } from '../lease/use.ts';
import {
  type AcquireOptions,
  checkLockAcquireOptions,
  checkToken,
  type LeaseSettings,
  type LockAcquireOptions,
  type LockRules,
  withLeaseOptions,
} from '../options.ts';
import type { ForceReleaseOutcome, Granted } from '../protocol/grant.ts';
import { identityOf } from '../protocol/holder-id.ts';
import type { Acquirable, StoredLock } from '../store/store.ts';

export interface LockPart {
  readonly context: Context;
  readonly stored: StoredLock;
  /** Whether one script may acquire it together with other locks. */
  readonly plain: boolean;
  readonly settings: LeaseSettings;
}

export class Lock {
  readonly name: string;
  readonly #context: Context;
  readonly #stored: StoredLock;
  readonly #settings: LeaseSettings;
  readonly #rules: LockRules;

  /** @internal */
  constructor(context: Context, stored: StoredLock, settings: LeaseSettings, rules: LockRules) {
    this.name = stored.name;
    this.#context = context;
    this.#stored = stored;
    this.#settings = settings;
    this.#rules = rules;
  }

  /**
   * Waits up to `waitMs` (default 10,000) in arrival order, and resolves with the lease. The release of one holder makes the first waiter
   * the next holder: nobody polls, and no newcomer overtakes. One round trip if the lock is free; a wait costs one more command.
   *
   * Rejects with `AcquireTimeoutError` if others held the lock all that time, with `signal.reason` if `signal` aborts,
   * with `DeadlockError` if it would wait for ever (only for callers that hold something, see `within`),
   * with `WrongTypeError`, `ServerRefusedError` (no memory, no permission, …), `ConnectionError` (no answer) or `ClosedError`.
   * Nothing is left on the server then: no key, and no place in the queue.
   */
  async acquire(options?: LockAcquireOptions): Promise<Lease> {
    const wanted = this.#wanted(options);
    const own = this.#again(wanted) ?? (wanted.identity && (await this.#takeOver(wanted, wanted.identity)));
    return own || (await acquire(wanted));
  }

  /**
   * Does not wait: resolves with the lease, or with `undefined` if somebody else holds the lock or waits for it. One round trip, or two with
   * an `identifier` if the lock is taken. Rejects as `acquire` does, but never for contention. `waitMs` has no effect.
   */
  async tryAcquire(options?: LockAcquireOptions): Promise<Lease | undefined> {
    const wanted = this.#wanted(options);
    const { identity } = wanted;
    return (
      this.#again(wanted) ??
      (await (identity === undefined ? tryOnce(wanted) : this.#takeOver(wanted, identity)))
    );
  }

  /**
   * Acquires, runs `fn`, and releases however `fn` ends. Rejects with `fn`'s error if it has one, and otherwise with `LeaseLostError` if
   * the lease was lost before `fn` settled, since somebody else may have worked at the same time. Watch `lease.signal` in `fn`.
   */
  async use<T>(fn: (lease: Lease) => T | PromiseLike<T>, options?: LockAcquireOptions): Promise<T> {
    checkFunction(fn);
    return await runUnder(await this.acquire(options), fn);
  }

  /** @internal Waits like any other caller, even if the lock is held under the same identifier. */
  static acquireAs(lock: Lock, options: LockAcquireOptions): Promise<Lease> {
    return acquire(lock.#wanted(options, true));
  }

  /** @internal Takes over the lease that was acquired with that identifier; `undefined` if there is none. */
  static async takeOver(lock: Lock, identifier: string, options: AcquireOptions): Promise<Lease | undefined> {
    const wanted = lock.#wanted({ ...options, identifier });
    const cooled = (target: Acquirable) => lock.#cooled(target, wanted.settings);
    return await takeHeld(wanted, identityOf(identifier), lock.#stored, cooled);
  }

  /** @internal What `holdfast.all()` needs to know. */
  static partOf(lock: Lock): LockPart {
    const { reentrant, cooldownMs } = lock.#rules;
    const plain = !reentrant && cooldownMs === 0;
    return { context: lock.#context, stored: lock.#stored, plain, settings: lock.#settings };
  }

  /**
   * For operators: releases the lease with this fencing token (`inspect` shows it) in place of its holder, and hands the lock to the next
   * waiter. Without a token it releases whatever is there, another library's lock too. If somebody else has got the lock in the meantime, it
   * does nothing and resolves with `lost`. The holder learns of it only at its next renewal, after at most a third of its ttl, and may go
   * on working until then. Two round trips. Rejects as `acquire` does.
   */
  async forceRelease(fencingToken?: number): Promise<ForceReleaseOutcome> {
    if (fencingToken !== undefined) checkToken(fencingToken);
    return await this.#context.session.forceRelease(this.#stored, fencingToken);
  }

  #wanted(options: LockAcquireOptions | undefined, ownLease = false): Wanted<Lease> {
    const identifier = checkLockAcquireOptions(options);
    const settings = withLeaseOptions(this.#settings, options, 'lock');
    options?.signal?.throwIfAborted();
    const { session, waiters, heartbeat } = this.#context;
    const identity = identifier && identityOf(identifier);
    const within = heldByCaller(session, options?.within);
    session.assertOpen(this.#stored, within);
    heartbeat.renew();
    const target = this.#cooled(this.#stored, settings);
    const lease = (granted: Granted, on = target) => new Lease(new Hold(session, on, granted, settings));
    const signal = options?.signal;
    return { session, waiters, target, settings, signal, within, identity, ownLease, lease };
  }

  #takeOver(wanted: Wanted<Lease>, identity: string): Promise<Lease | undefined> {
    return takeOver(wanted, identity, this.#stored, (target) => this.#cooled(target, wanted.settings));
  }

  #cooled(target: Acquirable, settings: LeaseSettings): Acquirable {
    return cooling(target, settings, this.#context.session.clock, this.#rules.cooldownMs);
  }

  /** For a re-entrant lock that the caller holds already: another lease of the same hold. */
  #again({ within, target }: Wanted<Lease>): Lease | undefined {
    if (!this.#rules.reentrant) return undefined;
    const hold = within.find((one) => one.target.key === target.key && one.target.kind === 'lock');
    return hold && new Lease(hold.enter(), 0);
  }
}
