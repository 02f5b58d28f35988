/** The clock of this process. It is monotonic, like Node's timers. No wall clock ever decides who holds a lock. */
export interface Clock {
  /** Milliseconds since an arbitrary start. Never goes back. */
  now(): number;
}

export const monotonicClock: Clock = { now: () => performance.now() };
