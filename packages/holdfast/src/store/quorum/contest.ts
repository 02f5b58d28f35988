/**
 * One acquire over a quorum. It makes attempts until one wins a majority, somebody else holds the lock, or
 * too few nodes reply. `Rules` has what differs between a lock and the slots of a semaphore. The algorithm is
 * Redlock (S. Sanfilippo, "Distributed Locks with Redis"): each attempt queries all nodes in parallel, with a
 * deadline for each; a failed attempt is rolled back on every node; the next attempt follows after a random
 * delay.
 */

import { GivenUpError } from '../../errors.ts';
import type { QueueEntry } from '../../protocol/grant.ts';
import { leaseValue } from '../../protocol/holder-id.ts';
import { pause } from '../../util/deadline.ts';
import type { Ballot } from '../redis/redis-voter.ts';
import { type AcquireReply, type AcquireRequest, type CallLimits, FREE_MS } from '../target.ts';
import { Attempt, giveBackAt, placeOnly } from './attempt.ts';
import { toUs } from './quorum-subscriber.ts';
import type { QuorumParts, Rules } from './rules.ts';
import type { NodeReply } from './votes.ts';

/**
 * The retry limits of one call. `stale`: immediate retries, since a greater stamp could win. `splits`:
 * retries after a random delay, since nobody had a majority. A queued caller retries less, because it learns
 * its rank and polls again later.
 */
const RETRIES = { once: { stale: 5, splits: 5 }, waiting: { stale: 2, splits: 0 } };
const MAX_CORRECTIONS = 3;
/**
 * The range of the random delay after a split vote, which makes it likely that one caller reaches a majority
 * first. It doubles with each split, up to `mostMs` plus a round trip.
 */
const SPLIT = { leastMs: 2, mostMs: 50 };

export async function contest<B extends Ballot, V>(
  parts: QuorumParts,
  rules: Rules<B, V>,
  request: AcquireRequest,
  limits: CallLimits,
): Promise<AcquireReply> {
  const { quorum, proposals } = parts;
  const { clock, stamps } = quorum;
  const { entry, holderId, ttlMs, offer } = request;
  // The waiter confirms an offer by a new attempt, which replaces the offer on each node.
  if (offer !== undefined) proposals.declined(holderId);
  const calledAt = clock.now();
  const unready = quorum.ready(rules.subject, limits);
  if (unready !== undefined) await unready;
  let { ticket } = request;
  if (ticket === undefined) for (const node of quorum.nodes) node.acquireBegins(holderId);
  let above = offer?.fencingToken ?? 0;
  let splits = 0;
  let stale = 0;
  let corrections = 0;
  let last: readonly NodeReply<V>[] | undefined;
  /** Releases the previous attempt's reservations, wherever this attempt has not replaced them. */
  let releaseReserved: (() => void) | undefined;
  const maxRetries = entry === undefined ? RETRIES.once : RETRIES.waiting;
  for (let failures = 0; ; ) {
    const startedAt = clock.now();
    const stamp = stamps.next(above);
    const granted = entry !== undefined && !proposals.propose(holderId, stamp);
    if (granted || limits.isCancelled?.()) {
      releaseReserved?.();
      throw new GivenUpError(rules.subject);
    }
    ticket ??= entry && String(stamp);
    const value = leaseValue(holderId, stamp);
    // If the fast path fails, it costs another round trip.
    const plain = releaseReserved === undefined && stamps.fresh && !stamps.isDistant;
    const offered = last === undefined ? offer?.slots : undefined;
    const ballot = rules.ballot({ holderId, value, ttlMs, stamp, entry, ticket, plain }, last, offered);
    const attempt = new Attempt(parts, rules, ballot, startedAt, limits);
    const replies = await quorum.broadcast(attempt);
    releaseReserved?.();
    releaseReserved = undefined;
    const outcome = rules.outcome(replies, ballot);
    if (outcome.kind === 'won') {
      if (!limits.isCancelled?.()) attempt.won();
      // Otherwise the next acquire could win a majority of nodes that do not know the limit yet.
      await rules.corrected?.(ballot);
      return rules.won(ballot, replies, startedAt);
    }
    attempt.failed();
    const suspects = attempt.asked.filter((node) => {
      const reply = replies[node];
      return reply?.state !== 'replied' || !rules.refused(reply.value);
    });
    const isAbandoned = limits.isCancelled?.() === true;
    const retriesNow =
      outcome.kind === 'stale' &&
      !isAbandoned &&
      stale++ < maxRetries.stale &&
      clock.now() < limits.deadlineAt;
    // The votes and reservations stay in place, so nobody can raise the fences before the next attempt
    // arrives.
    if (retriesNow)
      releaseReserved = () => rollBack(parts, rules, { ...ballot, entry: undefined }, suspects, false);
    else rollBack(parts, rules, ballot, suspects, isAbandoned);
    last = replies;
    if (outcome.kind !== 'unreachable') limits.refused?.();
    above = Math.max(above, outcome.above);
    if ((await rules.corrected?.(ballot)) && corrections++ < MAX_CORRECTIONS) continue;
    if (retriesNow) continue;
    const impossible = rules.impossible?.(replies);
    if (impossible !== undefined) throw impossible;
    if (outcome.kind === 'unreachable') {
      await quorum.pauseOrThrow(quorum.error(rules.subject, replies, rules.describe), failures++, limits);
      continue;
    }
    const delay = splitDelayMs(splits, clock.now() - startedAt, stamps.roundTripMs);
    const isTooLate = clock.now() + delay + stamps.roundTripMs >= limits.deadlineAt;
    if (outcome.kind === 'held' || splits++ >= maxRetries.splits || isTooLate) {
      const { foreign } = outcome;
      if (entry === undefined) {
        for (const node of quorum.nodes) node.stopTracking(holderId);
        return { status: 'busy', remainingMs: outcome.remainingMs, foreign };
      }
      const remainingMs = outcome.kind === 'held' ? outcome.remainingMs : FREE_MS;
      const position = rules.position(replies);
      return {
        status: 'queued',
        remainingMs,
        foreign,
        ticket: ticket ?? '',
        serverUs: toUs(calledAt),
        ...position,
      };
    }
    await pause(delay);
  }
}

/** Rolls back a failed attempt on the nodes that may have granted it. */
function rollBack<B extends Ballot, V>(
  parts: QuorumParts,
  rules: Rules<B, V>,
  ballot: B,
  nodes: readonly number[],
  over: boolean,
): void {
  const { value, entry, ticket } = ballot;
  for (const node of nodes) {
    if (entry === undefined || ticket === undefined || over)
      giveBackAt(parts.quorum, rules, ballot, node, value, entry);
    else void retract(parts, rules, ballot, node, entry, ticket);
  }
}

/**
 * Deletes the lock on a node and requeues the waiter at its old position. If the waiter has left in the
 * meantime, its entry is removed again, since the script may be resent after the waiter's release. Never
 * rejects.
 */
async function retract<B extends Ballot, V>(
  { quorum, openBroadcasts }: QuorumParts,
  rules: Rules<B, V>,
  ballot: B,
  node: number,
  entry: QueueEntry,
  ticket: string,
): Promise<void> {
  const { value } = ballot;
  const call = openBroadcasts.begin(value, 1);
  const { deadlineAt } = quorum.nodeLimits();
  const limits = { deadlineAt, isCancelled: () => call.over };
  await rules.retract(node, value, entry, ticket, limits).catch(() => {});
  call.settled();
  if (call.over) giveBackAt(quorum, rules, ballot, node, placeOnly(ballot), entry);
}

function splitDelayMs(round: number, tookMs: number, roundTripMs: number): number {
  return Math.random() * Math.min(SPLIT.mostMs + roundTripMs, (SPLIT.leastMs + tookMs) * 2 ** round);
}
