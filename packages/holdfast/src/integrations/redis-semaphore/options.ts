import { randomUUID } from 'node:crypto';
import { AcquireTimeoutError, argumentError, QuorumError } from '../../errors.ts';
import { isTransient } from '../../failure.ts';
import type { RetryPolicy } from '../retry.ts';

export interface TimeoutOptions {
  /** How long the server keeps the lock without a renewal, in ms. Default 10,000. */
  lockTimeout?: number;
  /** How long an acquire waits, in ms. Default 10,000. */
  acquireTimeout?: number;
  /** Also limits the wait, to this many times `retryInterval` (less one). With 1, `acquire` does not wait. Default: no limit. */
  acquireAttemptsLimit?: number;
  /** The pause between two attempts, in ms. Default 10. */
  retryInterval?: number;
  /** How often the lock is renewed, in ms; 0 = never. Default: a third of `lockTimeout`. */
  refreshInterval?: number;
}

export interface AcquireOptions extends TimeoutOptions {
  /** A secret name for what is acquired, with which another process can take it over. Default: a random one. */
  identifier?: string;
  /** With `identifier`: takes over what was acquired under it, instead of acquiring. */
  acquiredExternally?: true;
  /** Short for `identifier` and `acquiredExternally: true`. */
  externallyAcquiredIdentifier?: string;
  /** Appended to the random identifier. */
  identifierSuffix?: string;
  /**
   * `false` tries again after each `retryInterval`, as redis-semaphore does, instead of waiting in Holdfast's queue. Use it while processes
   * with the original library use the same mutex: Holdfast hands a mutex from one waiter to the next, so it would never be free for them.
   * Default true.
   */
  queue?: boolean;
}

export const defaultTimeoutOptions = {
  lockTimeout: 10_000,
  acquireTimeout: 10_000,
  acquireAttemptsLimit: Number.POSITIVE_INFINITY,
  retryInterval: 10,
};

/** @throws TypeError for options that contradict each other */
export function checkIdentifiers(options: AcquireOptions): void {
  const { identifier, acquiredExternally, externallyAcquiredIdentifier } = options;
  if (identifier !== undefined && (typeof identifier !== 'string' || identifier === ''))
    throw argumentError(`identifier: expected a string that is not empty, got ${JSON.stringify(identifier)}`);
  if (externallyAcquiredIdentifier ? identifier || acquiredExternally : acquiredExternally && !identifier)
    throw argumentError(
      'acquiredExternally: expected it together with `identifier`, and without `externallyAcquiredIdentifier`',
    );
}

/** The identifier that the user has set, or a random one. */
export function identifierOf(options: AcquireOptions): string {
  const { identifier, externallyAcquiredIdentifier, identifierSuffix } = options;
  const random = () => [randomUUID(), identifierSuffix].filter(Boolean).join('-');
  return identifier ?? externallyAcquiredIdentifier ?? random();
}

/** Whether trying again may help: others hold the lock, or (with several servers) too few have replied. */
export function isRetryable(error: unknown, isRedlock: boolean): error is Error {
  if (error instanceof AcquireTimeoutError) return true;
  return isRedlock && (error instanceof QuorumError || isTransient(error));
}

/** How long an acquire that begins now may try. */
export function retryPolicyOf(options: AcquireOptions, isRedlock: boolean): RetryPolicy {
  const {
    acquireTimeout = defaultTimeoutOptions.acquireTimeout,
    acquireAttemptsLimit = defaultTimeoutOptions.acquireAttemptsLimit,
    retryInterval = defaultTimeoutOptions.retryInterval,
  } = options;
  const endsAt = performance.now() + acquireTimeout;
  return {
    queue: options.queue ?? true,
    waitMs: Math.min(acquireTimeout, (acquireAttemptsLimit - 1) * Math.max(1, retryInterval)),
    pauseMs: (tries, error) => {
      const hasWaited = options.queue !== false && error instanceof AcquireTimeoutError;
      const shouldRetry = !hasWaited && isRetryable(error, isRedlock);
      return shouldRetry && tries < acquireAttemptsLimit && performance.now() < endsAt
        ? retryInterval
        : undefined;
    },
  };
}
