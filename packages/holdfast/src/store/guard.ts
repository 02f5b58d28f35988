/** The user's own commands, which a server runs only under a lock: for `guard()` and `transact()`. */
import type { ExpiringKey, ExpiringWrite } from '../protocol/expiring-keys.ts';
import type { Gone } from '../protocol/grant.ts';
import type { Guarded } from '../protocol/guard.ts';
import type { StoredLock } from './stored.ts';
import type { CallLimits, ReleaseReply } from './target.ts';

export interface GuardedLease {
  readonly name: string;
  /** `holderId:fencingToken` */
  readonly value: string;
  /** How long the server keeps the lease beyond its end. */
  readonly cooldownMs: number;
  /** How long the lock stays taken if it is released now. */
  readonly takenMs: number;
}

export type GuardedLeases = readonly [GuardedLease, ...GuardedLease[]];

/** Nothing was run or released, because the lease at this index has ended. */
export interface Refusal {
  readonly status: Gone;
  readonly index: number;
}

/** What the commands of one call are. */
export type Role =
  | { readonly of: 'guard' | 'reads' }
  | { readonly of: 'writes'; readonly expiring: readonly ExpiringWrite[] };

/** In place of `ok`, for a read whose reply is not UTF-8 text. */
export const UNDECODABLE = 'undecodable';

export interface Results {
  /** For each command `ok` or `error`, and its reply. */
  readonly results: readonly unknown[];
  /** For the reads of a transaction: their keys that have an expiry. */
  readonly expiring?: readonly ExpiringKey[];
}

/** `again`: an earlier copy of the call has run the commands, and their replies are lost. */
export interface Applied extends Results {
  readonly status: 'done' | 'again';
}

/** Its `results` may be left out if all writes have succeeded. */
export interface Committed extends Applied {
  /** Whether a command of that earlier copy had failed. */
  readonly hadFailed: boolean;
  /** For each lease; `more` if it still has to be released. */
  readonly released: readonly (ReleaseReply | 'more')[];
}

/** Reads that are sent with each request for a lease, and that run if the reply is a grant. */
export interface Snapshot {
  /** Emptied when the acquire has ended, because its target is remembered for a while. */
  reads: readonly Guarded[];
  /** What the latest request has read, and under which lease. */
  taken: { readonly value: string; readonly read: Results } | undefined;
}

/** For how long a server remembers that it has applied a commit. `commit.lua` has the same number. */
export const COMMIT_TTL_MS = 30_000;

export interface StoredGuard {
  /** @throws TypeError if one script cannot reach this lock and the commands' keys */
  assertReachable(name: string, commands: readonly Guarded[]): void;
  /** A key among the arguments that lacks the client's prefix, which `guard()` does not add. */
  unprefixedKey?(commands: readonly Guarded[]): string | undefined;
  /** Returns a function that asks the server, if it has to before the next two calls can be exact. */
  questionAbout?(
    name: string,
    commands: readonly Guarded[],
  ): ((limits: CallLimits) => Promise<void>) | undefined;
  /** @throws ServerRefusedError if MULTI would refuse one of the writes, or a script could not run it */
  assertAccepted?(name: string, writes: readonly Guarded[]): void;
  /**
   * The commands of a transaction as they are sent: all of their keys are in `keys`.
   * @throws TypeError if one script cannot reach these locks and all of the keys, or if a key is a lock's own
   */
  forTransaction(names: readonly string[], commands: readonly Guarded[]): readonly Guarded[];
  /**
   * Runs the commands if all leases are held.
   * @param number increases with each call of any of the leases; without it, the commands may run twice
   */
  run(
    leases: GuardedLeases,
    number: number | undefined,
    commands: readonly Guarded[],
    limits: CallLimits,
    role: Role,
  ): Promise<Applied | Refusal>;
  /** Says that the call with this number was the lease's last, and that no copy of a call is in flight. */
  end(lease: GuardedLease, number: number, limits: CallLimits): Promise<unknown>;
  /** The same lock, but its requests take the snapshot. */
  reading(lock: StoredLock, snapshot: Snapshot): StoredLock;
  /** Runs the commands at most once if all leases are held, and releases them. */
  commit(
    leases: GuardedLeases,
    commands: readonly Guarded[],
    limits: CallLimits,
    role: Role,
  ): Promise<Committed | Refusal>;
}

export function isRefusal(reply: Applied | Refusal): reply is Refusal {
  return 'index' in reply;
}
