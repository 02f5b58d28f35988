import type { Holdfast } from 'holdfast';

const HOLD_MS = 60_000; // the page sends a heartbeat every 15 s

/** Starts or prolongs a hold. Only the result's `owner` may edit. */
export function claim(
  holdfast: Holdfast,
  doc: string,
  user: string,
  takeOverFrom?: string, // the owner whom the user has chosen to replace
): Promise<{ owner: string; fencingToken?: number }> {
  return holdfast
    .lock(`edit:${doc}`)
    .transact([['GET', `editor:${doc}`]], ([owner], tx) => {
      if (owner !== null && owner !== user && owner !== takeOverFrom)
        return { owner };
      tx.write(['SET', `editor:${doc}`, user, 'PX', HOLD_MS]);
      return { owner: user, fencingToken: tx.fencingToken };
    });
}

/** Ends the hold, unless it has passed to another user. */
export function leave(holdfast: Holdfast, doc: string, user: string) {
  return holdfast
    .lock(`edit:${doc}`)
    .transact([['GET', `editor:${doc}`]], ([owner], tx) => {
      if (owner === user) tx.write(['DEL', `editor:${doc}`]);
    });
}
