/**
 * `localTurns` for holders that need a lease of their own on the server, because they have an identifier or are not renewed. Each release names the next caller of
 * this process, and the answer to the release tells that caller. So nothing is published, and no other process has to wake up between two turns. As in a `Round`,
 * the callers that were waiting when this process got the lock have one turn each; then the first waiter in the server's queue gets it.
 */
import type { QueueEntry } from '../protocol/grant.ts';
import { MAX_TURNS } from './cohort/shared-lease.ts';
import type { Waiter } from './waiter.ts';

export class NextHere {
  /** When this process last got the lock from another process, or found it free. */
  private since = Number.NEGATIVE_INFINITY;
  private turns = 0;
  private chosen: Waiter | undefined;

  /** @param first the first waiter of this process */
  choose(first: Waiter | undefined): QueueEntry | undefined {
    const mayHaveIt = first?.request.passesOn && first.joined;
    this.chosen = mayHaveIt && first.startedAt <= this.since && this.turns < MAX_TURNS ? first : undefined;
    return this.chosen?.entry;
  }

  /** Called when a waiter of this process has got the lock. */
  got(waiter: Waiter, now: number): void {
    if (waiter === this.chosen) {
      this.turns++;
      return;
    }
    this.since = now;
    this.turns = 1;
  }
}
