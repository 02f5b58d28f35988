/**
 * Tracks the votes, renewals and top-ups that some node has not replied to yet, so that a release can mark
 * them as unwanted. Such a request may run after the release, because a script is resent if the node has not
 * cached it. Its sender therefore checks the marks when the reply arrives, and undoes a late grant.
 *
 * For example, a slow node answers a vote with NOSCRIPT, and gets the script's text only after the release.
 * It then grants a lock that nobody would release. A *top-up* restores a lease on one node (`renew.ts`).
 */
import { type Registered, Registry } from '../../util/registry.ts';

export class OpenBroadcast implements Registered {
  /** The position in `open`, which that registry maintains; -1 while the request is not in it. */
  registryIndex = -1;
  /** Set when the attempt is rolled back, or the lease is released or detached. A late grant is undone. */
  isUnwanted = false;
  /** Set when the whole acquire has ended. Whatever a late request has won for it is released. */
  isAcquireOver = false;
  /** Set then too, and when its lease is detached. A queue entry that a late request has added is removed. */
  hasLeftQueue = false;

  constructor(
    private readonly open: Registry<OpenBroadcast>,
    readonly value: string,
    private pending: number,
  ) {}

  /** Called once for each node, when it has replied, failed or timed out. */
  settled(): void {
    if (--this.pending === 0) this.open.delete(this);
  }
}

export class OpenBroadcasts {
  private readonly open = new Registry<OpenBroadcast>();

  /** Tracks a request for the lease `value` until that many nodes have settled. */
  begin(value: string, nodes: number): OpenBroadcast {
    const call = new OpenBroadcast(this.open, value, nodes);
    this.open.add(call);
    return call;
  }

  /**
   * Marks the matching requests as unwanted.
   * @param value `holderId:stamp` for one attempt, or the holderId alone for the whole acquire
   */
  end(value: string): void {
    const exact = value.includes(':');
    for (const call of this.open.all()) {
      if (exact ? call.value !== value : !call.value.startsWith(`${value}:`)) continue;
      call.isUnwanted = true;
      call.isAcquireOver ||= !exact;
      call.hasLeftQueue ||= !exact;
    }
  }

  /** Marks the requests of an acquire that leaves the queues, but keeps its lease. */
  leaveQueue(holderId: string): void {
    for (const call of this.open.all()) call.hasLeftQueue ||= call.value.startsWith(`${holderId}:`);
  }
}
