/** The base class of all mutexes and semaphores. */
import { randomUUID } from 'node:crypto';
import { argumentError } from '../../errors.ts';
import { Lease } from '../../lease/lease.ts';
import { acquireWithRetries } from '../drop-in/retry.ts';
import { LostLockError, TimeoutError } from './errors.ts';
import { defaultTimeoutOptions, isRetryable, retryPolicyOf, type TimeoutOptions } from './options.ts';

export type LockLostCallback = (this: Lock, error: LostLockError) => void;

export interface LockOptions extends TimeoutOptions {
  /** A secret name for what is acquired, with which another process can take it over. Default: a random one. */
  identifier?: string;
  /** With `identifier`: takes over what was acquired under it, instead of acquiring. */
  acquiredExternally?: true;
  /** Short for `identifier` and `acquiredExternally: true`. */
  externallyAcquiredIdentifier?: string;
  /** Appended to the random identifier. */
  identifierSuffix?: string;
  /**
   * Called if the lock is lost: a renewal found it gone, or no renewal succeeded in time. Default: the error becomes an unhandled
   * rejection.
   */
  onLockLost?: LockLostCallback;
  /**
   * `false` tries again after each `retryInterval`, as redis-semaphore does, instead of waiting in Holdfast's queue. Use it while processes
   * with the original library use the same mutex: Holdfast hands a mutex from one waiter to the next, so it would never be free for them.
   * Default true.
   */
  queue?: boolean;
}

/** The lease options that follow from the user's options. */
export interface Rules {
  readonly ttlMs: number;
  readonly renew: boolean;
  readonly renewEveryMs: number | undefined;
}

interface AcquiredLease {
  readonly lease: Lease;
  /** Whether it is renewed. If so, its loss is reported. */
  isRefreshed: boolean;
}

export abstract class Lock {
  /** A secret. With it, another process can take over what is held: `{ identifier, acquiredExternally: true }`. */
  readonly identifier: string;
  /** The name of the class in error messages. */
  protected abstract readonly kind: string;
  /** If true, a request that gets no reply is retried, as long as the options allow. */
  protected readonly isRedlock: boolean = true;
  readonly #options: LockOptions;
  readonly #isExternal: boolean;
  /** Mostly one lease. A semaphore that is acquired several times has several. */
  readonly #held: AcquiredLease[] = [];

  /** @param key the key in error messages */
  constructor(
    private readonly key: string,
    options: LockOptions = {},
  ) {
    checkIdentifiers(options);
    this.#options = options;
    this.identifier = identifierOf(options);
    this.#isExternal =
      options.acquiredExternally === true || options.externallyAcquiredIdentifier !== undefined;
  }

  protected abstract take(rules: Rules, waitMs: number, signal: AbortSignal | undefined): Promise<Lease>;
  /** Takes over what is held under the identifier; `undefined` if there is nothing. */
  protected abstract takeOver(rules: Rules): Promise<Lease | undefined>;

  get isAcquired(): boolean {
    return this.#held.some(({ lease }) => lease.isHeld);
  }

  /**
   * Waits for the lock. Rejects with a `TimeoutError` if others hold it for too long, or if it was to be taken over and is gone. One round
   * trip if it is free.
   */
  async acquire(abortSignal?: AbortSignal): Promise<void> {
    const failure = await this.#try(abortSignal);
    // The same text as in redis-semaphore, since programs may compare it.
    if (failure !== undefined)
      throw new TimeoutError(`Acquire ${this.kind} ${this.key} timeout`, { cause: failure });
  }

  /** Like `acquire`, but resolves with `false` instead of rejecting with a `TimeoutError`. */
  async tryAcquire(abortSignal?: AbortSignal): Promise<boolean> {
    return (await this.#try(abortSignal)) === undefined;
  }

  /** Ends the renewals, so that the lock ends by itself after the rest of its `lockTimeout`. */
  stopRefresh(): void {
    for (const held of this.#held) {
      held.isRefreshed = false;
      held.lease.stopRenewing();
    }
  }

  /** Releases the lock. Does nothing if it is not held. */
  async release(): Promise<void> {
    const held = this.#held.shift();
    const lease = held === undefined && this.#isExternal ? await this.takeOver(this.#rules) : held?.lease;
    await lease?.release();
  }

  get #rules(): Rules {
    const { lockTimeout: ttlMs = defaultTimeoutOptions.lockTimeout, refreshInterval } = this.#options;
    const renew = refreshInterval === undefined || refreshInterval > 0;
    return { ttlMs, renew, renewEveryMs: renew && refreshInterval ? Math.ceil(refreshInterval) : undefined };
  }

  /** Tries to acquire or take over the lock. Resolves with `undefined` on success, else with the reason. */
  async #try(signal: AbortSignal | undefined): Promise<Error | undefined> {
    const lease = this.#isExternal ? await this.takeOver(this.#rules) : await this.#acquire(signal);
    if (lease === undefined) return new Error('nothing is held with this identifier (any more)');
    if (lease instanceof Error) return lease;
    const held = { lease, isRefreshed: this.#rules.renew };
    this.#held.push(held);
    // As in redis-semaphore, an error in `onLockLost` becomes an unhandled rejection.
    if (held.isRefreshed) Lease.holdOf(lease).onLost = () => void this.#lost(held);
    return undefined;
  }

  async #acquire(signal: AbortSignal | undefined): Promise<Lease | Error> {
    const rules = this.#rules;
    const policy = retryPolicyOf(this.#options, this.isRedlock);
    try {
      return await acquireWithRetries((waitMs) => this.take(rules, waitMs, signal), policy, signal);
    } catch (error) {
      if (isRetryable(error, this.isRedlock)) return error;
      throw error;
    }
  }

  async #lost(held: AcquiredLease): Promise<void> {
    const index = this.#held.indexOf(held);
    if (index < 0 || !held.isRefreshed) return;
    this.#held.splice(index, 1);
    const error = new LostLockError(`Lost ${this.kind} for key ${this.key}`, { cause: held.lease.lost });
    const { onLockLost } = this.#options;
    if (onLockLost === undefined) throw error;
    onLockLost.call(this, error);
  }
}

/** @throws TypeError for options that contradict each other */
function checkIdentifiers(options: LockOptions): void {
  const { identifier, acquiredExternally, externallyAcquiredIdentifier } = options;
  if (identifier !== undefined && (typeof identifier !== 'string' || identifier === ''))
    throw argumentError(`identifier: expected a string that is not empty, got ${JSON.stringify(identifier)}`);
  if (externallyAcquiredIdentifier ? identifier || acquiredExternally : acquiredExternally && !identifier)
    throw argumentError(
      'acquiredExternally: expected it together with `identifier`, and without `externallyAcquiredIdentifier`',
    );
}

/** The identifier that the user has set, or a random one. */
function identifierOf(options: LockOptions): string {
  const { identifier, externallyAcquiredIdentifier, identifierSuffix } = options;
  const random = () => [randomUUID(), identifierSuffix].filter(Boolean).join('-');
  return identifier ?? externallyAcquiredIdentifier ?? random();
}
