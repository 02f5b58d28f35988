/** Observes the waits of an instance from their beginning. The event `waited` comes only at the end of a wait. */

import type { Instance } from '../../acquire/context.ts';
import type { Granted } from '../../protocol/grant.ts';
import type { Acquirable } from '../../store/store.ts';

type Room = Instance['room'];
/** How a wait ended: with a lease, or with an error. */
export type WaitEnd = { readonly grant: Granted } | { readonly error: unknown };

/** @param follow called in the waiter's async context; the function that it returns is called when the wait is over */
export function followWaits(room: Room, follow: (target: Acquirable) => (end: WaitEnd) => void): () => void {
  const { wait } = room;
  room.wait = (waiter, signals) => {
    const granted = wait.call(room, waiter, signals);
    const over = follow(waiter.request.target);
    granted.then(
      (grant) => over({ grant }),
      (error: unknown) => over({ error }),
    );
    return granted;
  };
  return () => {
    room.wait = wait;
  };
}
