/** One worker's part of a spike: callers arrive at random times, whether or not earlier ones were served. */
import { setTimeout as sleep } from 'node:timers/promises';
import { seeded } from '../random.ts';
import { type Caller, callOnce } from './caller.ts';
import type { Spike } from './settings.ts';

/** Resolves when every caller has been served or has given up. */
export async function runSpike(caller: Caller, spike: Spike): Promise<void> {
  const { name, patience, perSecond, forMs, seed } = spike;
  const random = seeded(seed);
  const nextGapMs = () => (-Math.log(1 - random.next()) * 1_000) / perSecond;
  const startedAt = performance.now();
  const calls: Promise<void>[] = [];
  for (let atMs = 0; atMs < forMs; atMs += nextGapMs()) {
    const leftMs = startedAt + atMs - performance.now();
    if (leftMs > 0) await sleep(leftMs);
    calls.push(callOnce(caller, name, patience));
  }
  await Promise.all(calls);
}
