/** Ends the introduction of steps 4 to 6, each of which can be run alone. */
export const REFUSES_AT_ONCE =
  'Unlike a lock, a semaphore usually refuses at once if it is full, as this one does. With Holdfast, call tryUse() or tryAcquire() for that; use() and acquire() wait.';
