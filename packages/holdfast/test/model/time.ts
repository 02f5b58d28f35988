/** The clock of the scenarios: the real one, or a simulated one for those in memory. */
import { vi } from 'vitest';
import { block as blockThread } from '../behaviour/support/time.ts';

const STEP_MS = 5;
const realImmediate = setImmediate;

let lastReading = 0;
let repeats = 0;
let blockedMs = 0;

/** Strictly increasing, so that events keep their order while simulated time stands still. */
export function now(): number {
  const reading = performance.now();
  repeats = reading === lastReading ? repeats + 1 : 0;
  lastReading = reading;
  return reading + repeats * 1e-6;
}

/** Resolves early if the signal aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
    if (signal?.aborted) resolve();
    signal?.addEventListener('abort', () => resolve());
  });
}

/** Lets time pass without running a timer or a microtask. */
export function block(ms: number): void {
  if (vi.isFakeTimers()) blockedMs += ms;
  else blockThread(ms);
}

/** Like `AbortSignal.timeout`, which ignores fake timers. */
export function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new DOMException('timed out', 'TimeoutError')), ms);
  return controller.signal;
}

/** Simulated time has no stalls, so the checks on time apply in full however busy the machine is. */
export async function inSimulatedTime(work: () => Promise<void>): Promise<void> {
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance', 'Date'],
  });
  const simulatedNow = performance.now.bind(performance);
  performance.now = () => simulatedNow() + blockedMs;
  let settled = false;
  const working = work();
  void Promise.allSettled([working]).then(() => {
    settled = true;
  });
  while (!settled) {
    // The memory server delivers messages by the real setImmediate, so the event loop has to turn between
    // small steps.
    await new Promise((resolve) => realImmediate(resolve));
    vi.advanceTimersByTime(STEP_MS);
  }

  vi.useRealTimers();
  await working;
}
