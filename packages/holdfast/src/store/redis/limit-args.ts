/** The last arguments of `semaphore-acquire.lua` and `slots-vote.lua`, which say how the caller's limit counts. */
import type { SemaphoreRules } from '../stored.ts';

/** `limitTerms` and `isPoll`, as far as they are needed. */
export function limitArgs({ limitVersion, obeysOwnLimit }: SemaphoreRules, isPoll = false): string[] {
  // As in redis-semaphore, such a caller's limit applies to all permits in use at each of its polls too.
  if (obeysOwnLimit) return ['own'];
  if (isPoll) return [String(limitVersion ?? ''), '1'];
  return limitVersion === undefined ? [] : [String(limitVersion)];
}
