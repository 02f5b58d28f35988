/**
 * The contract between the drop-ins and their two backends. A drop-in has the API of an "original" library
 * (redlock 4, redlock 5 or redis-semaphore) on top of the "core", which is the rest of Holdfast. It stores a
 * lock as a lease where it can (`leases.ts`), and otherwise as a "plain" lock, in the original's own format
 * (`plain.ts`).
 */

/**
 * A lock or some permits on the server. As in the original libraries, whoever knows the value may renew or
 * release it, and only the server decides whether it still exists. Both methods reject with `NotOurs` or
 * `Unavailable`.
 */
export interface Handle {
  /** The secret that is stored with the lock and proves ownership. */
  readonly value: string;
  /** The same for all handles of one hold in this process. */
  readonly id: string;
  /**
   * When the lock expires, by `performance.now()`. It is 0 until this handle has acquired or renewed it. Its
   * owner may lower it.
   */
  expiresAt: number;
  /** The length of the renewal that `expiresAt` comes from, if calls may overlap. It may be another call's. */
  readonly renewedMs?: number | undefined;
  /** How much longer the lock lasts, unless a late copy of an earlier, shorter renewal cuts it. Usually 0. */
  readonly untrustedMs?: number;
  /** For how long the lease had been held when its acquire resolved, if that took a further request. */
  readonly heldMs?: number;
  /** @param call identifies the user's call, if that may try again */
  renew(ttlMs: number, call?: object): Promise<void>;
  release(): Promise<void>;
}

/**
 * Counts on a new lock for at most the caller's TTL. A slow server is asked for a longer lease, but the next
 * renewal cuts that, even if its reply never comes.
 */
export function trustAtMost(handle: Handle, ttlMs: number): void {
  handle.expiresAt = Math.min(handle.expiresAt, performance.now() + ttlMs);
}

/** The servers replied that the lock is not ours: it is taken (for an acquire), or it has been lost. */
export class NotOurs extends Error {
  /** Users get this error as a `cause`, and logs show the name of its class, so that name must not change. */
  static override readonly name = 'Refused';

  /** @param applied on how many keys the operation succeeded nevertheless */
  constructor(
    readonly applied = 0,
    options?: { readonly cause?: unknown },
  ) {
    super('the lock has expired or has another holder', options);
  }
}

/** So many clients rejected the command that it cannot succeed on a majority of the servers. */
export class Unavailable extends Error {
  /** @param errors why each client failed, in the order of the clients; `undefined` for one that has not */
  constructor(
    readonly errors: readonly (Error | undefined)[],
    cause: unknown = errors.find(Boolean),
  ) {
    super('the command failed on too many servers', { cause });
  }
}

export type DropInFailure = NotOurs | Unavailable;

/** Resolves with `false` instead of rejecting with `NotOurs`. */
export async function succeeds(operation: Promise<void>): Promise<boolean> {
  try {
    await operation;
    return true;
  } catch (error) {
    if (error instanceof NotOurs) return false;
    throw error;
  }
}

export function isFailure(error: unknown): error is DropInFailure {
  return error instanceof NotOurs || error instanceof Unavailable;
}
