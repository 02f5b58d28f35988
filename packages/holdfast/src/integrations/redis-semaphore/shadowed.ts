/**
 * The permits of the drop-in's semaphores: a lease and its shadow (see `shadow.ts`). The shadow is requested
 * only after the lease has been granted, since the shadows of waiters would starve redis-semaphore's callers.
 * From then on, the lease alone decides whether the permit is held. In a Cluster, the shadow may be on another
 * node, whose stall must not end the permit.
 */
import { ConnectionError } from '../../errors.ts';
import { MAX_WAIT_MS } from '../../options/values.ts';
import { valueParts } from '../../protocol/holder-id.ts';
import { onAbort } from '../../util/abort.ts';
import { atMost, DeadlineError, Deferred, REPLY_GRACE_MS } from '../../util/deadline.ts';
import { MAX_TIMEOUTS } from '../drop-in/acquire-plan.ts';
import { type Handle, NotOurs } from '../drop-in/handle.ts';
import type { LeaseHandle, RequestTimes } from '../drop-in/leases.ts';
import { Shadow, type ShadowKey } from './shadow.ts';

/**
 * How long a call waits for the shadow's node if it has no time left, or is a release. The round trips allow
 * for a first connection to that node.
 */
const GRACE = { ms: 500, roundTrips: 8 };

interface ShadowedRequest extends RequestTimes {
  readonly signal: AbortSignal | undefined;
  /** When `acquireTimeout` ends, by `performance.now()`. */
  readonly deadlineAt: number;
  /** If set, the lease moves to this identifier once the acquire can no longer give it back. */
  readonly identifier: string | undefined;
  /** Makes one attempt to get the lease. */
  lease(times: RequestTimes): Promise<LeaseHandle>;
}

export class ShadowedHandle implements Handle {
  heldMs = 0;
  private readonly shadow: Shadow;

  /** @param holderId the one that the lease has, or is about to get */
  constructor(
    private readonly place: ShadowKey,
    private readonly lease: Handle,
    holderId: string = valueParts(lease.value)[0],
  ) {
    this.shadow = new Shadow(place, holderId);
  }

  /** Makes one attempt. If the original's permits leave no room for the shadow, the lease is given back. */
  static async acquire(place: ShadowKey, request: ShadowedRequest): Promise<ShadowedHandle> {
    const { identifier, signal } = request;
    let { ttlMs, waitMs } = request;
    // Only the first request may wait in the queue.
    for (let expiries = 0; expiries <= MAX_TIMEOUTS; expiries++, waitMs = 0) {
      const startedAt = performance.now();
      const lease = await request.lease({ ttlMs, waitMs });
      const grantedAt = performance.now();
      const movedId = identifier === undefined ? undefined : lease.holderIdFor(identifier);
      const handle = new ShadowedHandle(place, lease, movedId);
      const leaseMs = Math.max(ttlMs, lease.renewedMs ?? 0);
      // Both times may be infinite.
      const aheadMs = leaseMs > request.ttlMs ? leaseMs - request.ttlMs : 0;
      try {
        await handle.addShadow(request, aheadMs);
      } catch (error) {
        const released = handle.giveBack();
        // The next attempt must not run into this lease, but after an abort there is none.
        await (signal?.aborted ? atMost(REPLY_GRACE_MS, released) : released);
        throw error;
      }
      if (lease.expiresAt > performance.now()) {
        if (movedId === undefined) handle.heldMs = performance.now() - grantedAt;
        else {
          // The move starts the lease's TTL again, and the shadow has to last as long.
          handle.shadow.renew(request.ttlMs, aheadMs);
          await lease.moveTo(movedId, ttlMs);
        }
        return handle;
      }
      // The lease has expired meanwhile. A slow link delays both requests, and needs a longer lease. A stall
      // delays only one of them.
      ttlMs += 2 * Math.ceil(Math.min(grantedAt - startedAt, performance.now() - grantedAt));
      await handle.giveBack();
    }
    throw new NotOurs();
  }

  get value(): string {
    return this.lease.value;
  }

  get id(): string {
    return this.lease.id;
  }

  get expiresAt(): number {
    return this.lease.expiresAt;
  }

  set expiresAt(at: number) {
    this.lease.expiresAt = at;
  }

  async renew(ttlMs: number): Promise<void> {
    this.shadow.renew(ttlMs);
    try {
      await this.lease.renew(ttlMs);
    } catch (error) {
      // The renewal above has restored the shadow of a permit that has expired, or that somebody has released.
      if (error instanceof NotOurs) void this.shadow.release();
      throw error;
    }
  }

  async release(): Promise<void> {
    // The shadow goes first, so that it has made room when the next waiter gets the lease.
    const removed = within(this.shadow.release(), performance.now() + this.graceMs).catch(() => {});
    await this.lease.release().finally(() => removed);
  }

  /**
   * Only a Cluster's node gets a deadline. Anywhere else, the shadow is on the servers of the lease, for which
   * a drop-in waits as long as its client does.
   */
  private async addShadow({ ttlMs, deadlineAt, signal }: ShadowedRequest, aheadMs: number): Promise<void> {
    const { servers, key } = this.place;
    const isCluster = servers.connections.some(({ adapter }) => adapter?.cluster);
    const endsAt = isCluster
      ? Math.max(deadlineAt + REPLY_GRACE_MS, performance.now() + this.graceMs)
      : Infinity;
    try {
      await within(this.shadow.acquire(ttlMs, aheadMs), endsAt, signal);
    } catch (error) {
      if (!(error instanceof DeadlineError)) throw error;
      const subject = { kind: 'semaphore', name: key } as const;
      throw new NotOurs(0, {
        cause: new ConnectionError('no reply from the node of this key', subject, error),
      });
    }
  }

  /** Undoes a failed attempt, without waiting for the shadow's node. Never rejects. */
  private giveBack(): Promise<void> {
    void this.shadow.release();
    return this.lease.release().catch(() => {});
  }

  private get graceMs(): number {
    const { servers, leaseKey } = this.place;
    const roundTripMs = servers.instance?.context.session.store.lastReply(leaseKey).roundTripMs ?? 0;
    return GRACE.ms + GRACE.roundTrips * roundTripMs;
  }
}

/** Settles as `work` does, unless a `DeadlineError` or the signal's reason comes first. */
function within(work: Promise<unknown>, deadlineAt: number, signal?: AbortSignal): Promise<unknown> {
  const outcome = new Deferred(deadlineAt - performance.now() < MAX_WAIT_MS ? deadlineAt : undefined);
  work.then(
    (value) => outcome.resolve(value),
    (error: unknown) => outcome.reject(error),
  );
  return outcome.promise.finally(onAbort(signal, () => outcome.reject(signal?.reason)));
}
