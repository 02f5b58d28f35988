/** Observes the waits of an instance from their beginning. The event `waited` comes only at the end of a wait. */

import type { Context } from '../../acquire/context.ts';
import type { Granted } from '../../protocol/grant.ts';
import type { Acquirable } from '../../store/store.ts';

type Room = Context['waiters'];
/** How a wait ended: with a lease, or with an error. */
export type WaitEnd = { readonly grant: Granted } | { readonly error: unknown };

/** @param follow called in the waiter's async context; the function that it returns is called when the wait is over */
export function followWaits(
  waiters: Room,
  follow: (target: Acquirable) => (end: WaitEnd) => void,
): () => void {
  const { wait } = waiters;
  waiters.wait = (waiter, signals) => {
    const granted = wait.call(waiters, waiter, signals);
    const over = follow(waiter.request.target);
    granted.then(
      (grant) => over({ grant }),
      (error: unknown) => over({ error }),
    );
    return granted;
  };
  return () => {
    waiters.wait = wait;
  };
}
