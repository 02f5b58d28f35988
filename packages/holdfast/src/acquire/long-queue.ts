/**
 * How a waiter gives up in a long queue. Under overload, the first waiter is always about to give up. If its
 * request to leave crossed its grant, the lock would go on to the next waiter, which is leaving too, and
 * nobody would be served. Two rules prevent that:
 *
 * - **A wait that times out ends with a last request**, which returns a grant that is in flight, and
 *   otherwise leaves the queue. Its reply is due at the deadline, so every grant is used, in FIFO order.
 * - **Any other end of a wait cannot be foreseen**, so a grant in flight comes back unused. The server then
 *   passes over the waiters that are likely to give up next (`lua/parts/pass-over.lua`).
 *
 * In a short queue, a returned grant costs at most a round trip for each waiter, so neither rule applies.
 */
import type { QueueEntry } from '../protocol/grant.ts';

/** A queue is long for a waiter that joins behind this many. `lua/parts/constants.lua` has the same number. */
export const LONG_QUEUE = 8;
/** The last request is sent no earlier than this before the deadline, in case the round trip is overrated. */
const MAX_LEAD_MS = 50;

/** When to send the last request, on the monotonic clock. */
export function lastRequestAt(deadlineAt: number, roundTripMs: number): number {
  return deadlineAt - Math.min(MAX_LEAD_MS, Math.floor(roundTripMs));
}

/** The entry with which a waiter leaves. Those that have waited half as long as it count as later. */
export function givingUp(entry: QueueEntry, ticket: string, waitedMs: number): QueueEntry {
  return { ...entry, passOver: { ticket, laterUs: Number(ticket) + Math.round((waitedMs / 2) * 1000) } };
}
