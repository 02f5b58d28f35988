/** How long an acquire tries, and which errors its `attempts` list. */
import { AcquireTimeoutError, ClosedError, HoldfastError, QuorumError } from '../../errors.ts';
import { isTransient } from '../../failure.ts';
import type { RetryPolicy } from '../drop-in/retry.ts';
import type { FullSettings } from './settings.ts';

/**
 * @param failures gets the error of each try that the settings allow. A waiter in the queue sends only one request, so its one error is repeated
 *   for each retry that would have taken place in that time.
 * @param failed called once for each error
 */
export function retryPolicyOf(
  { retryCount, retryDelay, retryJitter, queue }: FullSettings,
  failures: Error[],
  failed: (failure: Error) => void,
): RetryPolicy {
  const endless = retryCount < 0;
  const maxAttempts = endless ? Number.POSITIVE_INFINITY : retryCount + 1;
  const waitMs = (maxAttempts - 1) * Math.max(1, retryDelay);
  const endsAt = performance.now() + waitMs;
  return {
    queue,
    waitMs,
    pauseMs: (tries, error) => {
      if (!(error instanceof HoldfastError)) return undefined;
      // With endless retries, keep only the last error, since the list would grow without a bound.
      if (endless) failures.length = 0;
      failures.push(error);
      failed(error);
      if (endless && !isRetryable(error)) return undefined;
      // These errors come at once, without a wait, so the number of tries is the limit, and not the time.
      const isQuick = !isRetryable(error) || (!queue && error instanceof AcquireTimeoutError);
      const delayMs = Math.max(0, retryDelay + (2 * Math.random() - 1) * retryJitter);
      if (tries < maxAttempts && (isQuick || performance.now() + delayMs < endsAt)) return delayMs;
      while (failures.length < maxAttempts) failures.push(error);
      return undefined;
    },
  };
}

/** Whether trying again may help. That includes a closed client, which its owner may connect again. */
function isRetryable(error: unknown): boolean {
  return (
    [AcquireTimeoutError, ClosedError, QuorumError].some((kind) => error instanceof kind) ||
    isTransient(error)
  );
}
