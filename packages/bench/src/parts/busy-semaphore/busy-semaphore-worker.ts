/** One process whose callers take a permit at their planned times, and hold it for a fixed time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { recordUnhandled } from '../../bounded.ts';
import { nowMs, sleepUntil } from '../../clock.ts';
import { type OpenOptions, openUse } from '../../libraries/open.ts';
import { assignment, serve } from '../../serve.ts';
import type { Arrival } from '../overload/schedule.ts';
import type { Call } from './figures.ts';

export interface Assignment extends OpenOptions {
  readonly port: number;
  readonly index: number;
}

export interface Job {
  readonly name: string;
  /** When to start, on the shared clock. All other times count from here. */
  readonly from: number;
  readonly workMs: number;
  readonly arrivals: readonly Arrival[];
}

const { port, index, ...options } = assignment<Assignment>();
const use = await openUse(port, options);
recordUnhandled();

// One failed call fails the job, since the waits of the remaining calls would look too good.
serve(async ({ name, from, workMs, arrivals }: Job): Promise<Call[]> => {
  const calls: Promise<Call>[] = [];
  for (const { at } of arrivals.filter(({ process }) => process === index)) {
    await sleepUntil(from + at);
    calls.push(
      use(name, async () => {
        const startedAt = nowMs() - from;
        await sleep(workMs);
        return { arrivedAt: at, startedAt, endedAt: nowMs() - from };
      }),
    );
  }
  return await Promise.all(calls);
});
