/** The clock of the scenarios: the real one, or a simulated one for those in memory. */
import { vi } from 'vitest';

let lastReading = 0;
let repeats = 0;

/** Strictly increasing, so that events keep their order while simulated time stands still. */
export function now(): number {
  const reading = performance.now();
  repeats = reading === lastReading ? repeats + 1 : 0;
  lastReading = reading;
  return reading + repeats * 1e-6;
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Like `AbortSignal.timeout`, which ignores fake timers. */
export function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms);
  return controller.signal;
}

/** Simulated time has no stalls, so the checks on time apply in full however busy the machine is. */
export async function inSimulatedTime(work: () => Promise<void>): Promise<void> {
  vi.useFakeTimers();
  let settled = false;
  const working = work();
  void Promise.allSettled([working]).then(() => {
    settled = true;
  });
  while (!settled) await vi.advanceTimersByTimeAsync(1_000);
  // The library shares some timers between instances. They must not be pending when the clock is replaced.
  await vi.advanceTimersByTimeAsync(60_000);
  vi.useRealTimers();
  await working;
}
