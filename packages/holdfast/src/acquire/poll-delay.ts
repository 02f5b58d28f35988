/** Computes when a waiting process polls the server again if no message has come. Pure functions. */
import { FREE_MS } from '../store/target.ts';
import { backoffMs } from '../util/backoff.ts';

/** Behind another library's lock: its release tells nobody, so the first waiter polls. */
const FOREIGN = { firstMs: 5, maxMs: 250 };
/** While no message can reach this process. */
const UNSUBSCRIBED = { firstMs: 20, maxMs: 400 };
/** After a failure. */
const FAILED = { firstMs: 50, maxMs: 1_000 };
/**
 * The longest time between two polls, however long the current lease lasts. The lock may have been deleted,
 * the queue may have been lost, or the new holder's process may be stopped. The next waiter in the queue
 * finds that out within a second. Those behind it poll less often, but all waiters in front of them may
 * belong to one silent process.
 */
const QUIET_MS = 1_000;
const QUIET_PER_RANK_MS = 100;
const MAX_QUIET_MS = 2_400;
/**
 * When a lease ends, the first waiter polls, which serves the whole queue. Those behind it poll a little
 * later, in case all in front of them are dead.
 */
const PER_RANK_MS = 5;
const MAX_BEHIND_MS = 1_000;
const MIN_POLL_MS = 2;

export interface Seen {
  readonly remainingMs: number;
  readonly foreign: boolean;
  readonly rank: number;
}

/**
 * Uses the reply to the last poll of the first waiter of a process. A remaining time that is missing (no
 * expiry) or negative means neither "forever" nor "now".
 * @param round how many polls in a row found a lock of another library or without an expiry, or had to do
 *   without messages
 * @param subscribed whether a message would reach this process
 */
export function nextPollMs(seen: Seen, round: number, random: number, subscribed = true): number {
  const { remainingMs, foreign, rank } = seen;
  if (remainingMs === FREE_MS || (rank === 0 && (foreign || remainingMs < 0)))
    return backoffMs(round, FOREIGN, random);
  const quietMs = Math.min(MAX_QUIET_MS, QUIET_MS + QUIET_PER_RANK_MS * Math.max(0, rank - 1));
  const behindMs = Math.min(rank * PER_RANK_MS, MAX_BEHIND_MS);
  const endsMs = remainingMs >= 0 ? remainingMs + behindMs : Infinity;
  const atLatestMs = subscribed ? quietMs : backoffMs(round, UNSUBSCRIBED, random);
  return Math.min(endsMs, atLatestMs) + MIN_POLL_MS;
}

export function pollAfterFailureMs(round: number, random: number): number {
  return backoffMs(round, FAILED, random);
}
