/**
 * `forceRelease` of a lock or semaphore over a quorum. The caller does not know the value of somebody else's
 * lease, so the value is first read from all nodes, and then released on all of them.
 */
import type { Subject } from '../../errors.ts';
import { isGone } from '../../protocol/grant.ts';
import { tokenIn } from '../../protocol/holder-id.ts';
import type { Tally } from '../tally.ts';
import type { CallLimits, ReleaseReply } from '../target.ts';
import type { Quorum } from './quorum.ts';
import { always, never, valuesOf, verdict } from './votes.ts';

/** Which lease to release, and how to read and release it on one node. */
export interface Forced {
  /** Reads the lease's value on one node; `undefined` if there is none. The release compares it again. */
  valueAt(node: number, tally: Tally, limits: CallLimits): Promise<string | undefined>;
  /** The token of the lease to release. If it is `undefined`, the lease that most nodes have is chosen. */
  readonly fencingToken: number | undefined;
  release(node: number, value: string, stamp: number, limits: CallLimits): Promise<ReleaseReply>;
}

/**
 * Releases the lease in two round trips, and throws unless a majority replies to each. A lease that only a
 * minority of the nodes has is released too.
 */
export async function forceReleaseOnAllNodes(
  quorum: Quorum,
  subject: Subject,
  limits: CallLimits,
  { valueAt, fencingToken, release }: Forced,
): Promise<ReleaseReply> {
  await quorum.ready(subject, limits);
  const nodeLimits = quorum.nodeLimits(limits);
  const tally = quorum.tallies.begin();
  // With `decided: never`, a broadcast waits for every node that replies in its usual time.
  const found = await quorum.broadcast({ send: (i) => valueAt(i, tally, nodeLimits), decided: never });
  const values = valuesOf(found);
  const shown = (value: string | undefined) => (value === undefined ? 'free' : 'held');
  if (values.length < quorum.majority) throw quorum.error(subject, found, shown);
  const value = leaseToRelease(values, fencingToken);
  if (value === undefined) return values.some((other) => other !== undefined) ? 'lost' : 'expired';
  const stamp = quorum.stamps.next(tokenIn(value) ?? 0);
  const releaseLimits = quorum.nodeLimits(limits);
  const replies = await quorum.broadcast({
    send: (i) => release(i, value, stamp, releaseLimits),
    mustReach: always,
    decided: never,
  });
  if (verdict(replies, () => true) !== true) throw quorum.error(subject, replies, (reply) => reply);
  const results = valuesOf(replies).filter((reply) => !isGone(reply));
  // Prefer `given` or `mute` (see `ReleaseReply`), which also say what has happened to the next waiter.
  return results.find((reply) => reply !== 'released') ?? results[0] ?? 'expired';
}

function leaseToRelease(
  values: readonly (string | undefined)[],
  fencingToken: number | undefined,
): string | undefined {
  const leases = values.filter((value) => value !== undefined);
  if (fencingToken !== undefined) return leases.find((value) => tokenIn(value) === fencingToken);
  const votes = (value: string) => leases.filter((other) => other === value).length;
  return leases.sort((a, b) => votes(b) - votes(a))[0];
}
