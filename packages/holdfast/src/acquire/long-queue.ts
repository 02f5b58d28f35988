/**
 * How a waiter gives up in a long queue. Under overload, the first waiter is always about to give up. If its
 * request to leave crossed its grant, the lock would go on to the next waiter, which is leaving too, and
 * nobody would be served. Two rules prevent that:
 *
 * - **A wait that times out ends with a last request**, which returns a grant that is in flight, and
 *   otherwise leaves the queue. So every grant is used, in FIFO order.
 * - **Any other end of a wait cannot be foreseen**, so a grant in flight comes back unused. The server then
 *   passes over the waiters that are likely to give up next (`lua/parts/pass-over.lua`).
 *
 * In a short queue, a returned grant costs at most a round trip for each waiter, so neither rule applies.
 */
import type { QueueEntry } from '../protocol/grant.ts';
import type { ClockPair } from '../protocol/validity.ts';
import type { Clock } from '../util/clock.ts';

/** A queue is long for a waiter that joins behind this many. `lua/parts/constants.lua` has it too. */
export const LONG_QUEUE = 8;
const MAX_LEAD_MS = 1_000;
const HALF_LIFE_MS = 1_000;

/**
 * How long before its deadline a waiter sends its last request. That is 0 until callers of this process time
 * out on this name. Then it is twice the longest time that their last requests have recently needed, counted
 * from when they were due, so that it covers a busy event loop, and a further request for `all()`.
 */
export class Lead {
  private peakMs = 0;
  private peakAt = 0;

  constructor(private readonly clock: Clock) {}

  /** Called when a last request has its reply. */
  learn(dueAt: number): void {
    const now = this.clock.now();
    this.peakMs = Math.max(this.decayedMs(now), now - dueAt);
    this.peakAt = now;
  }

  /**
   * Calls `send` when the last request of a waiter is due. Returns a function that cancels this.
   * @param send gets the time at which it was due
   */
  plan(deadlineAt: number, send: (dueAt: number) => void): () => void {
    const { clock } = this;
    const until = (at: number): number => Math.max(0, Math.ceil(at - clock.now()));
    const mostMs = Math.min(MAX_LEAD_MS, until(deadlineAt) / 2);
    // The lead is read as late as possible, since it may be learned during this wait.
    let timer = setTimeout(
      () => {
        const dueAt = deadlineAt - Math.min(mostMs, Math.floor(2 * this.decayedMs(clock.now())));
        timer = setTimeout(send, until(dueAt), dueAt);
      },
      until(deadlineAt - mostMs),
    );
    return () => clearTimeout(timer);
  }

  private decayedMs(now: number): number {
    return this.peakMs / 2 ** ((now - this.peakAt) / HALF_LIFE_MS);
  }
}

/** The entry with which a waiter leaves. Those that have waited half as long as it count as later. */
export function givingUp(entry: QueueEntry, ticket: string, waitedMs: number): QueueEntry {
  return { ...entry, passOver: { ticket, laterUs: Number(ticket) + Math.round((waitedMs / 2) * 1000) } };
}

/** The ticket that a request would have got if it had been sent at that time, on the monotonic clock. */
export function ticketAt(clocks: ClockPair | undefined, at: number): string | undefined {
  return clocks && String(Math.round(clocks.serverUs + (at - clocks.ours) * 1000));
}
