/** A control's hold: valid for its ttl on the monotonic clock, and never notified of a loss. */
import type { Hold } from '../worker/subject.ts';

export function controlHold(ttlMs: number, fencingToken: number, release: () => Promise<boolean>): Hold {
  const endsAt = performance.now() + ttlMs;
  return {
    fencingToken,
    slots: [[0, fencingToken]],
    signal: new AbortController().signal,
    remainingMs: () => Math.max(0, endsAt - performance.now()),
    release: async () => ((await release()) ? 'released' : 'expired'),
  };
}
