/** `Redlock`, which passes its calls to one Holdfast instance, and its `Lock`. Their public types refer to each other. */
import { EventEmitter } from 'node:events';
import { argumentError, HoldfastError } from '../../errors.ts';
import type { HoldfastEvents } from '../../events.ts';
import { Holdfast } from '../../holdfast.ts';
import type { LeaseSet } from '../../lease/lease-set.ts';
import { retryPolicyOf } from './attempts.ts';
import {
  type ExecutionResult,
  type ExecutionStats,
  executionError,
  NO_INTEGER,
  OverError,
  statsOf,
  votesOf,
} from './errors.ts';
import { jointValue, type LockLeases, take, takeOver } from './leases.ts';
import { type Client, type FullSettings, inDatabase, type Settings, withDefaults } from './settings.ts';

/** Aborts when the lock is lost; `error` says why. */
export type RedlockAbortSignal = AbortSignal & { error?: Error };

export interface RedlockUsingContext {
  lock: Lock;
  /** How often the lock was renewed so far. */
  extensions: number;
}

type Routine<T> = (signal: RedlockAbortSignal, context: RedlockUsingContext) => Promise<T>;

/** The lock that `acquire` resolves with. */
export class Lock {
  /** Its leases, if this process has acquired it. */
  #held: LockLeases | undefined;

  /**
   * Another process may construct a `Lock` from the `resources` and the `value` of this one, and extend or release it. The value is a
   * secret, and changes when another process extends the lock.
   */
  constructor(
    readonly redlock: Redlock,
    readonly resources: string[],
    readonly value: string,
    readonly attempts: ReadonlyArray<Promise<ExecutionStats>>,
    /** Until when the lock is valid, by `Date.now()`. */
    public expiration: number,
    readonly settings?: Partial<Settings>,
  ) {}

  /** @internal */
  static heldBy(lock: Lock): LockLeases | undefined {
    // A program may pass an object that only looks like a `Lock`.
    return #held in lock ? lock.#held : undefined;
  }

  /** @internal */
  static attach(lock: Lock, held: LockLeases): Lock {
    lock.#held = held;
    return lock;
  }

  /** Releases the lock. Rejects with an `ExecutionError` if it has already ended. */
  release(): Promise<ExecutionResult> {
    return this.redlock.release(this, this.settings);
  }

  /** Extends the lock to `duration` ms from now. Use the `Lock` that it resolves with in place of this one. */
  extend(duration: number): Promise<Lock> {
    return this.redlock.extend(this, duration, this.settings);
  }
}

export class Redlock extends EventEmitter {
  readonly clients: Set<Client>;
  readonly settings: FullSettings;
  readonly #holdfast: Holdfast;
  /** The `attempts` of a successful call. */
  readonly #attempts: readonly Promise<ExecutionStats>[];

  /**
   * @param clients one client for each independent server or cluster
   * @throws TypeError for a value that is not a client
   */
  constructor(clients: Iterable<Client>, settings?: Partial<Settings>, scripts?: undefined) {
    super();
    if (scripts !== undefined)
      throw argumentError('scripts: Holdfast has its own scripts, which cannot be replaced; leave them out');
    this.clients = new Set(clients);
    this.settings = withDefaults(settings, this.clients);
    this.#attempts = [Promise.resolve(statsOf(this.clients, []))];
    const db = settings?.db === undefined ? undefined : this.settings.db;
    // Redlock promises no order, and passing a lock on within the process is quicker.
    this.#holdfast = new Holdfast(inDatabase(this.clients, db), { localTurns: this.clients.size === 1 });
  }

  /** Locks all resources for `duration` ms. Rejects with an `ExecutionError` if that takes longer than the settings allow. */
  acquire(resources: string[], duration: number, settings?: Partial<Settings>): Promise<Lock> {
    return this.#acquire(resources, duration, settings, false);
  }

  /** Releases the lock. Rejects with an `ExecutionError` if it has already ended. */
  async release(lock: Lock, _settings?: Partial<Settings>): Promise<ExecutionResult> {
    const start = Date.now();
    const held = Lock.heldBy(lock);
    lock.expiration = 0;
    return await this.#execute(lock.resources, async () => {
      const leases = held ? held.leases : await this.#takeOver(lock, 10_000);
      const outcome = await leases?.release();
      if (held) held.leases = undefined;
      if (outcome !== 'released') throw over(lock, 'released');
      return { attempts: this.#attempts, start };
    });
  }

  /**
   * Extends the lock to `duration` ms from now, and resolves with a new `Lock` for it. Rejects with an `ExecutionError` if it was over
   * already.
   */
  async extend(existing: Lock, duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkDuration(duration);
    const held = Lock.heldBy(existing);
    return await this.#execute(existing.resources, async () => {
      const leases = held ? held.leases : await this.#takeOver(existing, duration);
      if (leases === undefined || (held && (await leases.renew(duration)) !== 'renewed'))
        throw over(existing, 'extended');
      existing.expiration = 0;
      return this.#lock(existing.resources, held ?? { leases }, leases, settings ?? existing.settings);
    });
  }

  /**
   * Acquires the lock, runs `routine` while the lock is renewed, and releases it. Rejects with the error of `routine` if it has one, and
   * otherwise with an `ExecutionError` if the lock was lost before `routine` had finished.
   */
  async using<T>(
    resources: string[],
    duration: number,
    settings: Partial<Settings>,
    routine?: Routine<T>,
  ): Promise<T>;
  async using<T>(resources: string[], duration: number, routine: Routine<T>): Promise<T>;
  async using<T>(
    resources: string[],
    duration: number,
    second: Partial<Settings> | Routine<T>,
    third?: Routine<T>,
  ): Promise<T> {
    const routine = typeof second === 'function' ? second : third;
    if (routine === undefined) throw argumentError('routine: expected a function, got undefined');
    const settings = typeof second === 'function' ? undefined : second;
    const lock = await this.#acquire(resources, duration, settings, true);
    const leases = Lock.heldBy(lock)?.leases as LeaseSet;
    const context: RedlockUsingContext = { lock, extensions: 0 };
    const renewed = ({ name, fencingToken }: HoldfastEvents['renewed']) => {
      if (name !== leases.leases[0]?.name || fencingToken !== leases.fencingTokens[name]) return;
      context.extensions++;
      lock.expiration = Date.now() + leases.remainingMs();
    };
    this.#holdfast.on('renewed', renewed);
    let failed = true;
    try {
      const result = await routine(withError(leases.signal), context);
      failed = false;
      return result;
    } finally {
      this.#holdfast.off('renewed', renewed);
      const released = this.release(lock);
      await (failed ? released.catch(() => {}) : released);
    }
  }

  /** Calls `quit` of every client. Locks are not released, and end after their duration. */
  async quit(): Promise<void> {
    await Promise.all([...this.clients].map((client) => client.quit()));
  }

  async #acquire(
    resources: string[],
    duration: number,
    given: Partial<Settings> | undefined,
    renew: boolean,
  ): Promise<Lock> {
    checkDuration(duration);
    const settings = given === undefined ? this.settings : { ...this.settings, ...given };
    const failures: Error[] = [];
    const work = async () => {
      const policy = retryPolicyOf(settings, failures, (failure) => this.#emit(failure, resources.length));
      const leases = await take(this.#holdfast, resources, { ttlMs: duration, renew }, policy);
      return this.#lock(resources, { leases }, leases, given);
    };
    return await this.#execute(resources, work, failures);
  }

  #lock(
    resources: string[],
    held: LockLeases,
    leases: LeaseSet,
    settings: Partial<Settings> | undefined,
  ): Lock {
    const expiration = Date.now() + Math.floor(leases.remainingMs());
    const lock = new Lock(this, resources, jointValue(leases), this.#attempts, expiration, settings);
    return Lock.attach(lock, held);
  }

  #takeOver({ resources, value }: Lock, ttlMs: number): Promise<LeaseSet> {
    return takeOver(this.#holdfast, resources, value, { ttlMs, renew: false });
  }

  /** Emits an `error` event for each server that replied with an error. */
  #emit(failure: Error, resources: number): void {
    // An EventEmitter throws an `error` event that has no listener.
    if (this.listenerCount('error') === 0) return;
    for (const vote of votesOf(failure, resources)) if (vote !== undefined) this.emit('error', vote);
  }

  /**
   * Runs `work`. If it fails, emits an `error` event for each server that replied with an error, and rejects with an `ExecutionError`.
   * @param failures the errors of all tries, if there can be more than one; their events have been emitted already
   */
  async #execute<T>(
    { length }: readonly string[],
    work: () => Promise<T>,
    failures: readonly Error[] = [],
  ): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof HoldfastError || error instanceof OverError)) throw error;
      if (failures.length === 0) this.#emit(error, length);
      const tries = failures.length > 0 ? failures : [error];
      const statsByError = new Map<Error, Promise<ExecutionStats>>();
      for (const one of new Set(tries))
        statsByError.set(one, Promise.resolve(statsOf(this.clients, votesOf(one, length))));
      throw executionError(
        error,
        tries.flatMap((one) => statsByError.get(one) ?? []),
      );
    }
  }
}

function over({ resources }: Lock, what: string): OverError {
  return new OverError(
    `${resources.join(', ')}: not ${what}, since this lock had ended; somebody else may hold it now`,
  );
}

function checkDuration(duration: number): void {
  if (Math.floor(duration) !== duration) throw argumentError(NO_INTEGER);
  if (!Number.isSafeInteger(duration) || duration < 1)
    throw argumentError(`duration: expected a whole number of ms from 1, got ${String(duration)}`);
}

function withError(signal: AbortSignal): RedlockAbortSignal {
  return Object.defineProperty(signal, 'error', {
    configurable: true,
    get: () => (signal.aborted ? signal.reason : undefined),
  });
}
