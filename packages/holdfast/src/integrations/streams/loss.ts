/** Watches for the loss of a lease, if possible without its signal, which is expensive to create. */
import { Lease } from '../../lease/lease.ts';
import { onAbort } from '../../util/abort.ts';
import type { Losable } from './open-lease.ts';

export interface Loss {
  /** The signal that the lease had when `lossOf` was called. */
  readonly signal: AbortSignal;
  /** Truthy once `signal` has aborted. Like `signal.aborted`, it looks at the clock. */
  readonly lost: unknown;
  /** Like `onAbort(signal, then)`. */
  onLoss(then: () => void): () => void;
}

export function lossOf(lease: Losable): Loss {
  // A lease with a signal of its own has got it from an `Upstream`, or from the program.
  const hold = Object.hasOwn(lease, 'signal') ? undefined : Lease.findHold(lease);
  return hold ?? new SignalLoss(lease.signal);
}

/** For the leases of `all()`, and those of another copy of the library. */
class SignalLoss implements Loss {
  constructor(readonly signal: AbortSignal) {}

  get lost(): boolean {
    return this.signal.aborted;
  }

  onLoss(then: () => void): () => void {
    return onAbort(this.signal, then);
  }
}
