/**
 * Scheduling that fake timers in a user's test do not stop. A step that takes no time must not wait for the
 * test to advance its clock.
 */
import timers from 'node:timers';

/** Recognises the fakes of Sinon, Vitest and Jest (modern and legacy). */
export function isFake(schedule: object): boolean {
  return 'clock' in schedule || '_isMockFunction' in schedule;
}

export const realImmediate: (callback: () => void) => void = timers.setImmediate;
export const realTimeout: (callback: () => void, ms: number) => NodeJS.Timeout = timers.setTimeout;
export const realClearTimeout: (timer: NodeJS.Timeout) => void = timers.clearTimeout;

/**
 * If the fakes were installed before Holdfast was loaded, the real `nextTick` is out of reach. A microtask
 * stands in for it, since a fake clock would jump ahead of an immediate.
 */
export const nextTick: <A extends unknown[]>(callback: (...args: A) => void, ...args: A) => void = isFake(
  process.nextTick,
)
  ? (callback, ...args) => void Promise.resolve().then(() => callback(...args))
  : process.nextTick;

/**
 * The next turn of the event loop, for an in-memory step. A fake clock jumps to its next timer as soon as the
 * microtasks have run, so under fake timers the step is a microtask. With real timers, that would let busy
 * callers starve the event loop. The mock timers of `node:test` have no mark, so any replacement counts.
 */
export function nextTurnInMemory(callback: () => void): void {
  if (isFake(setTimeout) || setTimeout !== realTimeout) void Promise.resolve().then(callback);
  else realImmediate(callback);
}

/** Resolves when the event loop has left its I/O phase, even if a test has stopped the global timers. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
    realImmediate(resolve);
  });
}
