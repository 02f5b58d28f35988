/**
 * Creates the `Upstream` of a lease only when its signal is first read or has to abort, or its response turns
 * out to be a stream. Many requests need none of that, and a signal is expensive.
 */
import { type Loss, lossOf } from './loss.ts';
import type { Losable } from './open-lease.ts';
import { Upstream } from './upstream.ts';

const OWNER = Symbol('holdfast upstream');
/** All leases share this getter, since a closure would keep each request alive (see `CheckOnRead`). */
const SIGNAL = {
  configurable: true,
  get(this: { [OWNER]: LazyUpstream }): AbortSignal {
    return this[OWNER].get().signal;
  },
};

export class LazyUpstream {
  private upstream: Upstream | undefined;
  private isForgotten = false;
  private readonly loss: Loss;

  /** @param onCreated may listen to the new signal before the program can */
  constructor(
    private readonly lease: Losable,
    private readonly onCreated?: (upstream: Upstream) => void,
  ) {
    this.loss = lossOf(lease);
    // The getter can only hide one of the prototype, which is where Holdfast's leases have theirs.
    if (Object.hasOwn(lease, 'signal')) this.create();
    else if (Reflect.defineProperty(lease, OWNER, { value: this, configurable: true }))
      Reflect.defineProperty(lease, 'signal', SIGNAL);
  }

  get(): Upstream {
    return this.upstream ?? this.create();
  }

  forget(): void {
    this.isForgotten = true;
    this.upstream?.forget();
  }

  private create(): Upstream {
    this.upstream = new Upstream(this.lease, this.loss);
    this.onCreated?.(this.upstream);
    if (this.isForgotten) this.upstream.forget();
    return this.upstream;
  }
}
