/**
 * Orders the `setLimit` and `removeLimit` calls of one instance on one server. Each request has a *stamp*, a
 * time in µs, and `semaphore-limit.lua` ignores it unless that is above the stamp of the last change. So a
 * request that arrives late undoes nothing.
 */

interface Change {
  /** The reply to the instance's next change of the same key, if that has begun before this one ended. */
  next?: Promise<unknown>;
}

export class LimitChanges {
  private lastStamp = 0;
  /** For each key, its latest change that is in progress. */
  private readonly pending = new Map<string, Change>();

  /** @param write sends the request. If its stamp is too low, it resolves with the stored one. */
  apply(key: string, write: (stamp: number) => Promise<unknown>): Promise<unknown> {
    const change: Change = {};
    const reply = write(this.stampAbove(0))
      .then((first) => {
        const stored = Number(first);
        // The last change may come from a clock that is ahead. Only a concurrent call can exceed the second
        // stamp. But a retry would overtake the next change, so that one decides instead.
        return stored > 0 ? (change.next ?? write(this.stampAbove(stored))) : first;
      })
      .finally(() => {
        if (this.pending.get(key) === change) this.pending.delete(key);
      });
    const previous = this.pending.get(key);
    if (previous !== undefined) previous.next = reply;
    this.pending.set(key, change);
    return reply;
  }

  private stampAbove(stored: number): number {
    this.lastStamp = Math.max(Date.now() * 1_000, stored + 1, this.lastStamp + 1);
    return this.lastStamp;
  }
}
