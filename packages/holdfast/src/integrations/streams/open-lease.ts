/**
 * Turns the callback of `use` into a handle, so that a lease can outlive the method call and still count as
 * running work.
 */

import type { Lease } from '../../lease/lease.ts';
import { type LeaseScope, withScope } from '../nestjs/current-lease.ts';

export type Use = (work: (lease: Lease) => Promise<void>) => Promise<unknown>;

export interface OpenLease extends LeaseScope {
  /**
   * Releases the lease. Idempotent. Rejects with `LeaseLostError` if it was lost; the promise is safe to
   * ignore.
   */
  close(): Promise<unknown>;
}

export function openLease(use: Use, asyncContext: boolean): Promise<OpenLease> {
  return new Promise((resolve, reject) => {
    const holdUntilClosed = (scope: LeaseScope) =>
      new Promise<void>((finish) => {
        const close = () => {
          finish();
          return released;
        };
        resolve({ ...scope, close });
      });
    const released = use((lease) => withScope(lease, asyncContext, holdUntilClosed));
    released.catch(reject);
  });
}

/** Releases the lease after a failure. The work's own error takes precedence over a lost lease. */
export async function closeAndThrow(held: OpenLease, error: unknown): Promise<never> {
  await held.close().catch(() => {});
  throw error;
}
