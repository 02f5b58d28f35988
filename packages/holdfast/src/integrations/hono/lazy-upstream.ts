/**
 * Creates the `Upstream` of a lease only when its signal is first read, or its response turns out to be a
 * stream. Most handlers need neither, and its two signals are expensive.
 */
import type { Losable } from '../streams/open-lease.ts';
import { Upstream } from '../streams/upstream.ts';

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

  constructor(private readonly lease: Losable) {
    // The getter can only hide one of the prototype, which is where Holdfast's leases have theirs.
    if (Object.hasOwn(lease, 'signal')) this.upstream = new Upstream(lease);
    else
      Object.defineProperty(
        Object.defineProperty(lease, OWNER, { value: this, configurable: true }),
        'signal',
        SIGNAL,
      );
  }

  get(): Upstream {
    if (this.upstream !== undefined) return this.upstream;
    Reflect.deleteProperty(this.lease, 'signal');
    this.upstream = new Upstream(this.lease);
    return this.upstream;
  }

  forget(): void {
    this.upstream?.forget();
  }

  /** Call this after `forget` if the response is complete, so that nothing will abort the signal. */
  settle(): void {
    this.upstream?.settle();
  }
}
