/**
 * The semaphores that an operator has paused, according to the latest reply about each. Only one waiter of a
 * process polls, so the others learn of a pause, and of its end, from this record.
 */
import { setBounded } from '../util/bounded-map.ts';

const MAX_KEYS = 10_000;

export class Pauses {
  private readonly keys = new Map<string, true>();

  record(key: string, isPaused: boolean): void {
    if (isPaused) setBounded(this.keys, key, true, MAX_KEYS);
    else if (this.keys.size > 0) this.keys.delete(key);
  }

  has(key: string): boolean {
    return this.keys.has(key);
  }
}
