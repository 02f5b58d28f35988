/**
 * Rolls back the failed attempts of a takeover by `identifier`. A release could free the owner's lock, so an
 * attempt stays on its nodes. But it has extended the lease there, and an owner that retries would keep those
 * nodes forever. That blocks the lock while the other nodes are down or taken.
 */

import { withoutHolder } from '../../protocol/holder-id.ts';
import type { RedisVoter, Vote } from '../redis/redis-voter.ts';
import type { CallLimits, ReleaseReply, ReplacedLease } from '../target.ts';
import { at } from './node.ts';
import type { Quorum } from './quorum.ts';

interface Replies {
  /** How many nodes did not have the lease. */
  refusals: number;
  /** By node: when the lease that the attempt replaced would have expired, at the latest. */
  readonly expiries: (number | undefined)[];
}

export class Takeover {
  /** By the value of each attempt. */
  private readonly attempts = new Map<string, Replies>();

  constructor(
    private readonly quorum: Quorum,
    private readonly voters: readonly RedisVoter[],
    private readonly from: ReplacedLease,
  ) {}

  note(node: number, value: string, vote: Vote): void {
    const replies = this.attempts.get(value) ?? { refusals: 0, expiries: [] };
    this.attempts.set(value, replies);
    if (vote.kind === 'held') replies.refusals++;
    else if (vote.kind === 'yes' && vote.replacedMs !== undefined)
      replies.expiries[node] = this.quorum.clock.now() + vote.replacedMs;
  }

  /**
   * If the owner certainly has no majority, the node's lease loses its owner; that needs no reply from the
   * node. Otherwise it gets its old expiry back. Neither touches the lease of a later takeover.
   */
  readonly undo = async (node: number, value: string, limits: CallLimits): Promise<ReleaseReply> => {
    const { clock, majority } = this.quorum;
    const { lock } = at(this.voters, node);
    const { refusals = 0, expiries = [] } = this.attempts.get(value) ?? {};
    if (this.voters.length - refusals < majority)
      return await lock.unadopt({ ...this.from, value: withoutHolder(value) }, value, limits);
    const expiry = expiries[node];
    // PTTL rounds down, and a ttl has to be positive.
    if (expiry !== undefined)
      await lock.renew(value, Math.max(0, Math.ceil(expiry - clock.now())) + 1, limits, true);
    return 'lost';
  };
}
