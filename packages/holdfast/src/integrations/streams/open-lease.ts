/**
 * Turns the callback of `use` into a handle, so that a lease can outlive the call that acquired it and still
 * count as running work.
 */

/** A lease, or the leases of `holdfast.all()`. */
export interface Losable {
  readonly signal: AbortSignal;
}

export interface LeaseScope<L extends Losable = Losable> {
  readonly lease: L;
  /** Runs `fn` as the lease's holder. Lazy work would otherwise run in its consumer's async context. */
  run<T>(fn: () => T): T;
}

export interface OpenLease<L extends Losable = Losable> extends LeaseScope<L> {
  /**
   * Releases the lease. Idempotent. Rejects with `LeaseLostError` if it was lost; the promise is safe to
   * ignore.
   */
  close(): Promise<unknown>;
}

export function openLease<L extends Losable>(
  use: (work: (scope: LeaseScope<L>) => Promise<void>) => Promise<unknown>,
): Promise<OpenLease<L>> {
  return new Promise((resolve, reject) => {
    const holdUntilClosed = (scope: LeaseScope<L>) =>
      new Promise<void>((finish) => {
        const close = () => {
          finish();
          return released;
        };
        resolve({ ...scope, close });
      });
    const released = use(holdUntilClosed);
    released.catch(reject);
  });
}

/** Releases the lease after a failure. The work's own error takes precedence over a lost lease. */
export async function closeAndThrow(held: OpenLease, error: unknown): Promise<never> {
  await held.close().catch(() => {});
  throw error;
}
