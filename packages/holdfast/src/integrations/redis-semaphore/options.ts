/** The timeout options, and the retry policy that follows from them. */
import { AcquireTimeoutError, QuorumError } from '../../errors.ts';
import { isTransient } from '../../failure.ts';
import type { RetryPolicy } from '../drop-in/retry.ts';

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

export const defaultTimeoutOptions = {
  lockTimeout: 10_000,
  acquireTimeout: 10_000,
  acquireAttemptsLimit: Number.POSITIVE_INFINITY,
  retryInterval: 10,
};

/** Whether trying again may help: others hold the lock, or (with several servers) too few have replied. */
export function isRetryable(error: unknown, isRedlock: boolean): error is Error {
  if (error instanceof AcquireTimeoutError) return true;
  return isRedlock && (error instanceof QuorumError || isTransient(error));
}

/** How long an acquire that begins now may try. */
export function retryPolicyOf(
  options: TimeoutOptions & { queue?: boolean },
  isRedlock: boolean,
): RetryPolicy {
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
