/**
 * What can be requested and held: a lock, some permits of a semaphore, one side of a read-write lock, an
 * upgrade, or several locks at once. Each interface is one role, and each method one atomic operation.
 */
import type { Subject } from '../errors.ts';
import type { Gone, QueueEntry, RenewReply } from '../protocol/grant.ts';

export interface AcquireRequest {
  /** Each acquire has its own. The value of the lease will be `holderId:fencingToken`. */
  readonly holderId: string;
  readonly ttlMs: number;
  /** Join the queue when the lock is taken. */
  readonly entry?: QueueEntry | undefined;
  /** Even without an `entry`, a refusal is not final: the caller joins the queue with its next request. */
  readonly waits?: boolean;
  /**
   * The place in the queue that an earlier reply reported. The waiter gets it again if the queue was lost
   * meanwhile.
   */
  readonly ticket?: string | undefined;
  /** The offer that this request confirms. */
  readonly offer?: Pick<GrantedReply, 'fencingToken' | 'slots'> | undefined;
}

/**
 * The `remainingMs` of a lock that nobody holds, which is PTTL's reply for a missing key. A waiter gets it
 * after a split vote, or when a script had to drop more dead waiters than one call may.
 */
export const FREE_MS = -2;

/** What a refused acquire learns about the lease in its way (of a semaphore: the one that ends first). */
interface Blocker {
  /**
   * Remaining time of the lease; below 0 when there is none, it has no expiry, or it was not requested. With
   * `foreign`, -1 means no expiry.
   */
  readonly remainingMs: number;
  /** Held by another library, whose release hands nothing over. */
  readonly foreign: boolean;
  /**
   * Held, as it seems, by an instance with another prefix, for which this key has another name. Its release
   * hands nothing over either.
   */
  readonly keyCollision?: boolean;
}

/** `granted` just now; `yours`: this holderId had it already (an offer, a resent command, a lost message). */
export interface GrantedReply {
  readonly status: 'granted' | 'yours';
  readonly fencingToken: number;
  readonly leaseMs: number;
  /** The slots of a semaphore that has them. */
  readonly slots?: readonly number[] | undefined;
  /** When the successful request was sent, if the call had sent others before it. */
  readonly startedAt?: number | undefined;
}

export type AcquireReply =
  | GrantedReply
  | ({ readonly status: 'busy' } & Blocker)
  | ({
      readonly status: 'queued';
      readonly ticket: string;
      /** How many waiters are ahead. */
      readonly rank: number;
      /** Whether the waiter was not in the queue before this call. */
      readonly isNew: boolean;
      /** The server's clock at this reply, in µs. */
      readonly serverUs: number;
    } & Blocker);

/**
 * `given`: released, and the next waiter is the holder now; `mute`: released, but a waiter could not be
 * notified, for lack of permission to publish; `expired`: nobody holds it; `lost`: another does.
 */
export type ReleaseReply = 'released' | 'given' | 'mute' | Gone;

/** The first of the tokens that are kept. */
export type Reserved = number | Gone;

export interface CallLimits {
  /**
   * Transient errors are retried until then, in ms of the monotonic clock. The store postpones it by the time
   * in which the event loop was blocked, so that the next step of the same operation has its time, too.
   */
  deadlineAt: number;
  /** The caller keeps the deadline: the call settles with whatever comes, however late. */
  readonly untimed?: boolean | undefined;
  /** Checked before a retry: whether nobody wants the reply any more. */
  readonly isCancelled?: (() => boolean) | undefined;
  /**
   * Only for a call that writes for the user: whether it has rejected. Its writes that have not reached the
   * client by then are never sent. A release or an undo has none, since it has to arrive however late.
   */
  isAbandoned?: (() => boolean) | undefined;
  /** Called when the server has refused the lease, and the call goes on trying. */
  readonly refused?: (() => void) | undefined;
  /** Called before a command that got no reply is resent. The server may have run it already. */
  readonly resent?: (() => void) | undefined;
}

/**
 * Extends the deadline by the time for which the event loop was blocked during a call. Concurrent calls that
 * share `limits` each report the same block, so the latest deadline wins instead of the sum.
 * @param fromDeadlineAt the deadline when that call began
 */
export function postpone(limits: CallLimits, fromDeadlineAt: number, blockedMs: number): void {
  if (blockedMs > 0) limits.deadlineAt = Math.max(limits.deadlineAt, fromDeadlineAt + blockedMs);
}

export interface ReleaseOptions extends CallLimits {
  /** A waiter of this process that gets a lock instead of the first one in the queue (`localTurns`). */
  successor?: QueueEntry | undefined;
  /** It only cleans up after a wait, so a waiter of this process need not let its reply go first. */
  readonly isUnawaited?: boolean | undefined;
  /** Set if the caller has given up: see `protocol/giving-up.ts`. */
  gaveUp?: string | undefined;
}

export interface TrackedLimits extends CallLimits {
  wasResent(): boolean;
}

/** The lease that an adoption or a takeover replaces. */
export interface ReplacedLease {
  /** `holderId:fencingToken` */
  readonly value: string;
  /** Empty unless the semaphore has slots. */
  readonly slots: readonly number[];
  /** The lease has expired if no more than this is left of it on the server. Default 0. */
  readonly cooldownMs?: number | undefined;
}

export type OnLateGrant = (grant: GrantedReply) => void;

export interface Target extends Subject {
  /** Its main key, which identifies it. */
  readonly key: string;
  /** Whether several may hold it at once. */
  readonly shared: boolean;
  /** The number of permits: 1 for a lock, and the requested weight for a read-write lock. */
  readonly permits: number;
  /**
   * Releases a lease. With an entry, it also leaves the queue, so this is how a request is cancelled, too.
   * @param value `holderId:fencingToken`, or the holderId alone when its token is not known
   * @param takenMs its place stays taken for this long without a holder, and waiters are told to poll again
   */
  release(value: string, limits: ReleaseOptions, entry?: QueueEntry, takenMs?: number): Promise<ReleaseReply>;
}

export type Releasable = Pick<Target, 'key' | 'release'>;

/** What a waiter needs. */
export interface Requestable extends Target {
  /** The channel on which this process receives its grants. */
  readonly channel: string;
  /** Whether its waiters are ahead of all others in the queue, as upgrades are. */
  readonly goesFirst: boolean;
  /** @param late called if the lease is granted after the deadline has passed */
  acquire(request: AcquireRequest, limits: CallLimits, late: OnLateGrant): Promise<AcquireReply>;
}

/** What a hold needs. */
export interface Held extends Target {
  /**
   * Makes the lease last for at least `ttlMs` from now, so renewals may be applied in any order. With
   * `shortens`, it lasts for exactly `ttlMs`.
   */
  renew(value: string, ttlMs: number, limits: CallLimits, shortens?: boolean): Promise<RenewReply>;
  /** Called by `detach()`: removes this process's remaining queue entries, and keeps the lease. */
  onDetach(value: string, entry: QueueEntry | undefined): Promise<void>;
}

export interface Acquirable extends Requestable, Held {}

/** Its leases can pass to another process. */
export interface Adoptable extends Acquirable {
  /**
   * Transfers another process's lease to the caller; `busy` if there is no such lease. If `from.value` has a
   * token, a later expiry stays. The grant reports the requested ttl either way.
   */
  adopt(
    from: ReplacedLease,
    request: AcquireRequest,
    limits: CallLimits,
    late: OnLateGrant,
  ): Promise<AcquireReply>;
  /** Undoes an adoption, so that the lease can be adopted again. Does not change its expiry. */
  unadopt(from: ReplacedLease, value: string, limits: CallLimits): Promise<ReleaseReply>;
}

/** Its leases can pass from one caller of a process to the next (`localTurns`). */
export interface Passable extends Acquirable {
  /** Renews, and reserves `tokens` tokens for the holder, above all that were given out so far. */
  reserve(value: string, ttlMs: number, tokens: number, limits: CallLimits): Promise<Reserved>;
}

export function isPassable(target: Requestable): target is Passable {
  return 'reserve' in target;
}

/** The defaults of an exclusive target with one queue, which a granted waiter has already left. */
export abstract class BaseTarget {
  readonly shared: boolean = false;
  readonly permits: number = 1;
  readonly goesFirst: boolean = false;

  async onDetach(_value: string, _entry: QueueEntry | undefined): Promise<void> {}
}

export function isGrant(reply: AcquireReply): reply is GrantedReply {
  return reply.status === 'granted' || reply.status === 'yours';
}
