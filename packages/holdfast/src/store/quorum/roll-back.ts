/**
 * Undoes an attempt that has won no majority, for `contest.ts`. Otherwise its votes would block other callers
 * on those nodes until they expire. `contest.ts` defines attempt, ballot and vote.
 */

import type { QueueEntry } from '../../protocol/grant.ts';
import type { Ballot } from '../redis/redis-voter.ts';
import { giveBackAt, valueWithoutLease } from './attempt.ts';
import type { QuorumParts, Rules } from './rules.ts';

/**
 * Rolls back a failed attempt in the background, on the nodes that may have granted it. A caller that keeps
 * waiting retracts its votes, which preserves its place in the queue. Any other caller releases them.
 */
export function rollBack<B extends Ballot, V>(
  parts: QuorumParts,
  rules: Rules<B, V>,
  ballot: B,
  nodes: readonly number[],
  { isAcquireOver }: { readonly isAcquireOver: boolean },
): void {
  const { value, entry, ticket } = ballot;
  for (const node of nodes) {
    if (entry === undefined || ticket === undefined || isAcquireOver)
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
  // A detach does not cancel it, since no release would ever remove this vote.
  const limits = { deadlineAt, isCancelled: () => call.isAcquireOver };
  await rules.retract(node, value, entry, ticket, limits).catch(() => {});
  call.settled();
  if (call.hasLeftQueue) giveBackAt(quorum, rules, ballot, node, valueWithoutLease(ballot), entry);
}
