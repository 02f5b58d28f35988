import type { CallLimits } from './target.ts';

/**
 * Runs a call that writes for the user. Once it has rejected, none of its writes that still wait is sent.
 * If it resolves, they all are: a quorum's node that was down needs them.
 */
export function abandonOnRejection<T>(
  limits: CallLimits,
  call: (limits: CallLimits) => Promise<T>,
): Promise<T> {
  let hasRejected = false;
  limits.isAbandoned = () => hasRejected;
  const result = call(limits);
  // This is the first handler, so it runs before the caller learns of the rejection.
  result.catch(() => {
    hasRejected = true;
  });
  return result;
}
