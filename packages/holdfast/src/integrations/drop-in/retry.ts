/** How long the replacements of other libraries try to acquire a lock: in Holdfast's queue, or by polling, as those libraries do. */
import { pause } from '../../util/deadline.ts';

/** Node's timers cannot wait for longer. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

export interface RetryPolicy {
  /** Whether to wait in the queue; `false` polls. */
  readonly queue: boolean;
  /** How long to wait in the queue. */
  readonly waitMs: number;
  /** How long to pause after a number of tries, the last of which has failed with `error`. `undefined` = give up. */
  pauseMs(tries: number, error: unknown): number | undefined;
}

/** @param take acquires the lock, and may wait in the queue for `waitMs` */
export async function acquireWithRetries<T>(
  take: (waitMs: number) => Promise<T>,
  policy: RetryPolicy,
  signal?: AbortSignal,
): Promise<T> {
  const endsAt = performance.now() + policy.waitMs;
  let waitMs = policy.queue ? policy.waitMs : 0;
  for (let tries = 1; ; tries++) {
    try {
      return await take(Math.min(MAX_TIMEOUT_MS, Math.ceil(waitMs)));
    } catch (error) {
      const pauseMs = policy.pauseMs(tries, error);
      if (pauseMs === undefined) throw error;
      await pause(pauseMs, signal);
      if (policy.queue) waitMs = Math.max(0, endsAt - performance.now());
    }
  }
}
