/** One worker's part of a spike: callers arrive at random times, whether or not earlier ones were served. */
import { seeded } from '../random.ts';
import { arrivals } from './arrivals.ts';
import { type Caller, callOnce } from './caller.ts';
import type { Spike } from './settings.ts';

/** Resolves when every caller has been served or has given up. */
export async function runSpike(caller: Caller, spike: Spike): Promise<void> {
  const { name, patience, seed } = spike;
  const calls: Promise<void>[] = [];
  for await (const _ of arrivals(seeded(seed), spike)) calls.push(callOnce(caller, name, patience));
  await Promise.all(calls);
}
