/**
 * One acquire over a quorum. It makes attempts until one wins a majority, somebody else holds the lock, or too few nodes reply. `Rules`
 * has what differs between a lock and the slots of a semaphore. The algorithm is Redlock (S. Sanfilippo, "Distributed Locks with Redis"):
 * each attempt asks all nodes in parallel, with a deadline for each; a failed attempt gives back at every node what it may have got there;
 * the next attempt comes after a random time.
 */

import { GivenUpError } from '../../errors.ts';
import type { QueueEntry } from '../../protocol/grant.ts';
import { pause } from '../../util/deadline.ts';
import type { Ballot } from '../redis/redis-voter.ts';
import type { AcquireReply, AcquireRequest, CallLimits } from '../store.ts';
import { Attempt, giveBackAt, placeOnly } from './attempt.ts';
import { toUs } from './quorum-subscriber.ts';
import type { QuorumParts, Rules } from './rules.ts';
import type { NodeReply } from './votes.ts';

/**
 * How many attempts one call makes. `stale`: again at once, since a greater stamp could win. `splits`: after a random time, since nobody
 * had a majority. A caller that waits in the queues makes fewer, because it learns its rank and polls again later.
 */
const REPEATS = { once: { stale: 5, splits: 5 }, waiting: { stale: 2, splits: 0 } };
const MAX_CORRECTIONS = 3;
/**
 * The range of the random time after a split. It makes it likely that one caller is first at a majority next time. It doubles with each
 * split, up to `mostMs` plus a round trip.
 */
const SPLIT = { leastMs: 2, mostMs: 50 };
/** PTTL's reply for a missing key: nobody holds the lock, so the waiter polls again soon. */
const FREE_MS = -2;

export async function contest<B extends Ballot, V>(
  parts: QuorumParts,
  rules: Rules<B, V>,
  request: AcquireRequest,
  limits: CallLimits,
): Promise<AcquireReply> {
  const { quorum, proposals } = parts;
  const { clock, stamps } = quorum;
  const { entry, holderId, ttlMs, offer } = request;
  // The waiter confirms an offer by a new attempt, which replaces the offer at each node.
  if (offer !== undefined) proposals.declined(holderId);
  const calledAt = clock.now();
  const unready = quorum.ready(rules.subject, limits);
  if (unready !== undefined) await unready;
  let { ticket } = request;
  let above = offer?.fencingToken ?? 0;
  let splits = 0;
  let stale = 0;
  let corrections = 0;
  let last: readonly NodeReply<V>[] | undefined;
  /** Releases what the previous attempt has kept for this one, wherever this one has not replaced it. */
  let releaseKept: (() => void) | undefined;
  const most = entry === undefined ? REPEATS.once : REPEATS.waiting;
  for (let failures = 0; ; ) {
    const startedAt = clock.now();
    const stamp = stamps.next(above);
    const granted = entry !== undefined && !proposals.propose(holderId, stamp);
    if (granted || limits.unwanted?.()) {
      releaseKept?.();
      throw new GivenUpError(rules.subject);
    }
    ticket ??= entry && String(stamp);
    const value = `${holderId}:${stamp}`;
    // If the fast path fails, it costs another round trip.
    const plain = releaseKept === undefined && stamps.fresh && !stamps.isDistant;
    const offered = last === undefined ? offer?.slots : undefined;
    const ballot = rules.ballot({ holderId, value, ttlMs, stamp, entry, ticket, plain }, last, offered);
    const attempt = new Attempt(parts, rules, ballot, startedAt, limits);
    const replies = await quorum.broadcast(attempt);
    releaseKept?.();
    releaseKept = undefined;
    const outcome = rules.outcome(replies, ballot);
    if (outcome.kind === 'won') {
      // Else the next acquire could win a majority of nodes that do not know the limit yet.
      await rules.corrected?.(ballot);
      return rules.won(ballot, replies, startedAt);
    }
    attempt.failed();
    const isOver = limits.unwanted?.() === true;
    const retriesNow =
      outcome.kind === 'stale' && !isOver && stale++ < most.stale && clock.now() < limits.deadlineAt;
    // The votes and reservations stay in place, so nobody can raise the fences before the next attempt arrives.
    if (retriesNow)
      releaseKept = () => takeBack(parts, rules, { ...ballot, entry: undefined }, replies, false);
    else takeBack(parts, rules, ballot, replies, isOver);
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
    if (outcome.kind === 'held' || splits++ >= most.splits || isTooLate) {
      const { foreign } = outcome;
      if (entry === undefined) return { status: 'busy', remainingMs: outcome.remainingMs, foreign };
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

/** Takes a failed attempt back at every node except those that certainly refused. */
function takeBack<B extends Ballot, V>(
  parts: QuorumParts,
  rules: Rules<B, V>,
  ballot: B,
  replies: readonly NodeReply<V>[],
  over: boolean,
): void {
  const { value, entry, ticket } = ballot;
  replies.forEach((reply, node) => {
    if (reply.state === 'replied' && rules.refused(reply.value)) return;
    if (entry === undefined || ticket === undefined || over)
      giveBackAt(parts.quorum, rules, ballot, node, value, entry);
    else void retract(parts, rules, ballot, node, entry, ticket);
  });
}

/**
 * Deletes the lock at a node and puts the waiter back at its earlier place in the queue. If the waiter has left in the meantime, its place
 * is removed again, since the script may be sent a second time after the waiter's release. Never rejects.
 */
async function retract<B extends Ballot, V>(
  { quorum, pendingCalls }: QuorumParts,
  rules: Rules<B, V>,
  ballot: B,
  node: number,
  entry: QueueEntry,
  ticket: string,
): Promise<void> {
  const { value } = ballot;
  const call = pendingCalls.begin(value, 1);
  const { deadlineAt } = quorum.nodeLimits();
  const limits = { deadlineAt, unwanted: () => call.over };
  await rules.retract(node, value, entry, ticket, limits).catch(() => {});
  call.settled();
  if (call.over) giveBackAt(quorum, rules, ballot, node, placeOnly(ballot), entry);
}

function splitDelayMs(round: number, tookMs: number, roundTripMs: number): number {
  return Math.random() * Math.min(SPLIT.mostMs + roundTripMs, (SPLIT.leastMs + tookMs) * 2 ** round);
}
