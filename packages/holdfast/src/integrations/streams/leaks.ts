/**
 * Notices a stream that the program has dropped. The hold's own leak check cannot: the listener on the
 * lease's signal keeps the lease reachable, so that a loss can still cancel the source.
 */

import { holdsOf } from '../../lease/held-by-caller.ts';
import type { Lease } from '../../lease/lease.ts';
import { prefixed } from '../../util/messages.ts';
import { HAS_FINALIZERS } from '../../util/runtime.ts';
import type { Losable } from './open-lease.ts';

const LEAKED =
  'a lease has leaked: the program dropped the stream that held it, so it is released only now, after a garbage collection; read every stream to its end or cancel it, and set maxHoldMs as a bound';

/** Workers need none: the lease of a request that has ended expires by itself. */
const registry = HAS_FINALIZERS ? new FinalizationRegistry<() => void>((then) => then()) : undefined;

/** Warns and calls `then` once `stream` is unreachable. Returns a function that cancels this. */
export function watchForLeak(stream: object, lease: Losable, then: () => void): () => void {
  const leaked = () => {
    warn(lease);
    then();
  };
  registry?.register(stream, leaked, leaked);
  return () => void registry?.unregister(leaked);
}

/** Binds `fn` to `target` without keeping it in memory. */
export function weakly<T extends object>(
  target: T,
  fn: (target: T, error: unknown) => void,
): (error: unknown) => void {
  if (!HAS_FINALIZERS) return fn.bind(undefined, target);
  const reference = new WeakRef(target);
  return (error) => {
    const alive = reference.deref();
    if (alive !== undefined) fn(alive, error);
  };
}

function warn(lease: Losable): void {
  const code = 'HOLDFAST_LEASE_LEAKED';
  try {
    for (const { session, target, fencingToken } of holdsOf(lease as Lease).slice(0, 1))
      session.events.warn(code, prefixed(target, LEAKED), `${target.key} ${fencingToken}`);
  } catch {
    // The lease comes from another copy of the library, as in a Next.js build.
    process.emitWarning(LEAKED, { type: 'HoldfastWarning', code });
  }
}
