import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../random.ts';

/** Yields at the times of a Poisson process. After a stall, it catches up on the arrivals that were due. */
export async function* arrivals(
  random: Random,
  { perSecond, forMs = Number.POSITIVE_INFINITY }: { readonly perSecond: number; readonly forMs?: number },
): AsyncIterable<void> {
  const nextGapMs = (): number => (-Math.log(1 - random.next()) * 1_000) / perSecond;
  const startedAt = performance.now();
  let elapsedMs = 0;
  for (let atMs = 0; atMs < forMs; atMs += nextGapMs()) {
    // This time is updated only after a sleep, so that a process that stays behind still handles its replies.
    if (atMs > elapsedMs) {
      await sleep(Math.max(0, startedAt + atMs - performance.now()));
      elapsedMs = performance.now() - startedAt;
    }
    yield;
  }
}
