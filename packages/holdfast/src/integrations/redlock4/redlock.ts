/** `Redlock` and `Lock` of version 4, whose public types refer to each other. They add callbacks and disposers to those of version 5. */
import { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { ExecutionError, ResourceLockedError } from '../redlock/errors.ts';
import { Redlock as Inner, type Lock as InnerLock } from '../redlock/redlock.ts';
import type { Client, Settings } from '../redlock/settings.ts';
import { type Callback, withCallback } from './callback.ts';
import { LockError } from './errors.ts';

/** A lock that comes faster than this was free at the first try, however short `retryDelay` is. */
const SLOW_REPLY_MS = 50;

export type Options = Pick<Settings, 'driftFactor' | 'retryCount' | 'retryDelay' | 'retryJitter' | 'queue'>;

/** The part of bluebird that makes disposers for its `using`. */
interface Bluebird {
  resolve<T>(value: PromiseLike<T>): { disposer(end: (value: T) => PromiseLike<unknown>): unknown };
}

/** The lock that `lock()` resolves with. `extend` changes this object, and resolves with it. */
export class Lock {
  value: string;
  /** Until when the lock is valid, by `Date.now()`. */
  expiration: number;
  /** The `Lock` of `holdfast/redlock` that does the work. */
  #inner: InnerLock;

  /** @internal */
  constructor(
    readonly redlock: Redlock,
    readonly resource: string[],
    lock: InnerLock,
    /** How many tries it would have taken by polling. */
    readonly attempts: number,
    /** How many retries were left. */
    readonly attemptsRemaining: number,
  ) {
    this.value = lock.value;
    this.expiration = lock.expiration;
    this.#inner = lock;
  }

  /** @internal */
  static innerOf(lock: Lock): InnerLock | undefined {
    return #inner in lock ? lock.#inner : undefined;
  }

  /** @internal */
  static extended(lock: Lock, inner: InnerLock): Lock {
    lock.#inner = inner;
    return Object.assign(lock, { value: inner.value, expiration: inner.expiration });
  }

  /** Releases the lock. Rejects with a `LockError` if it has already ended. */
  unlock(callback?: Callback): Promise<void> {
    return this.redlock.unlock(this, callback);
  }

  /** Extends the lock to `ttl` ms from now. Rejects with a `LockError` if it has already ended. */
  extend(ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return this.redlock.extend(this, ttl, callback);
  }
}

export class Redlock extends EventEmitter {
  static readonly LockError = LockError;
  static readonly Lock = Lock;
  readonly LockError = LockError;
  readonly servers: readonly object[];
  readonly #redlock: Inner;

  /**
   * @param clients one client for each independent server or cluster
   * @throws TypeError for a value that is not a client
   */
  constructor(clients: readonly object[], options?: Options) {
    super();
    this.servers = clients;
    this.#redlock = new Inner(clients as Client[], options);
    this.#redlock.on('error', (error) => {
      if (!(error instanceof ResourceLockedError)) this.emit('clientError', error);
    });
  }

  /** Locks one resource, or all of a list, for `ttl` ms. Rejects with a `LockError` if that takes longer than the options allow. */
  lock(resource: string | string[], ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return this.lockWithOptions(resource, ttl, undefined, callback);
  }

  /** Like `lock`, with options for this call. */
  lockWithOptions(
    resource: string | string[],
    ttl: number,
    options: Options | undefined,
    callback?: Callback<Lock>,
  ): Promise<Lock> {
    const resources = typeof resource === 'string' ? [resource] : resource;
    return withCallback(this.#lock(resources, ttl, options), callback);
  }

  /** Releases the lock. Rejects with a `LockError` if it has already ended. */
  unlock(lock: Lock, callback?: Callback): Promise<void> {
    return withCallback(this.#unlock(lock), callback);
  }

  /** Extends the lock to `ttl` ms from now. Rejects with a `LockError` if it has already ended. */
  extend(lock: Lock, ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return withCallback(this.#extend(lock, ttl), callback);
  }

  /**
   * Makes a disposer for the `using` of bluebird, which your program has to have installed.
   * @param failed called with the error if releasing the lock fails; without it, such errors are ignored
   */
  disposer(resource: string | string[], ttl: number, failed?: (error: Error) => unknown): unknown {
    const bluebird = bluebirdOfProgram();
    const end = (lock: Lock) => lock.unlock().catch((error: Error) => void failed?.(error));
    return bluebird.resolve(this.lock(resource, ttl)).disposer(end);
  }

  /** Calls `quit` of every client. Locks are not released, and end after their `ttl`. */
  quit(callback?: Callback<unknown[]>): Promise<unknown[]> {
    const quits = [...this.#redlock.clients].map((client) => client.quit());
    return withCallback(Promise.all(quits), callback);
  }

  async #lock(resources: string[], ttl: number, options: Options | undefined): Promise<Lock> {
    const { settings } = this.#redlock;
    const { retryCount = settings.retryCount, retryDelay = settings.retryDelay } = options ?? {};
    const startedAt = performance.now();
    try {
      const lock = await this.#redlock.acquire(resources, ttl, options);
      const waitedMs = performance.now() - startedAt;
      const retries = waitedMs < SLOW_REPLY_MS ? 0 : Math.floor(waitedMs / Math.max(1, retryDelay));
      const attempts = 1 + (retryCount < 0 ? retries : Math.min(retries, retryCount));
      return new Lock(this, [...resources], lock, attempts, retryCount - attempts);
    } catch (error) {
      if (!(error instanceof ExecutionError)) throw error;
      // The same text as in redlock, since programs may compare it.
      const text = `Exceeded ${retryCount} attempts to lock the resource "${resources}".`;
      throw new LockError(text, error.attempts.length, { cause: error.cause });
    }
  }

  async #unlock(lock: Lock): Promise<void> {
    lock.expiration = 0;
    try {
      await innerOf(lock).release();
    } catch (error) {
      throw lockErrorOf(error);
    }
  }

  async #extend(lock: Lock, ttl: number): Promise<Lock> {
    try {
      return Lock.extended(lock, await innerOf(lock).extend(ttl));
    } catch (error) {
      throw lockErrorOf(error);
    }
  }
}

function innerOf(lock: Lock) {
  const known = Lock.innerOf(lock);
  // A program may have changed `resource`.
  if (known === undefined || String(lock.resource) !== String(known.resources))
    throw new LockError('lock: expected what lock() gave');
  return known;
}

function lockErrorOf(error: unknown): unknown {
  if (!(error instanceof ExecutionError)) return error;
  const cause = error.cause as Error;
  return new LockError(cause.message, 0, { cause });
}

/** Loads the program's own copy of bluebird, since `using` accepts only disposers of the same copy. */
function bluebirdOfProgram(): Bluebird {
  const load = createRequire(import.meta.url);
  const paths = [dirname(process.argv[1] ?? ''), process.cwd()];
  return load(load.resolve('bluebird', { paths }));
}
