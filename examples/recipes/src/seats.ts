import type { Holdfast } from 'holdfast';

const HOLD_MS = 600_000; // the client sends a heartbeat every 2 minutes

function lockOf(holdfast: Holdfast, pool: string) {
  // A process that dies during a call blocks the pool for only 2 seconds.
  return holdfast.lock(`seating:{${pool}}`, { ttlMs: 2_000, cooldownMs: 0 });
}

/** Takes a seat, or prolongs the one it has. False means that none is free. */
export function checkOut(
  holdfast: Holdfast,
  pool: string,
  holder: string,
  limit: number,
): Promise<boolean> {
  const key = `seats:{${pool}}`;
  return lockOf(holdfast, pool).transact(
    [
      { command: 'TIME', keys: [] },
      ['ZSCORE', key, holder],
      // The pool is full until the `limit`-th seat from the end has expired.
      ['ZRANGE', key, -limit, -limit, 'WITHSCORES'],
    ],
    ([time, ownEnd, seat], tx) => {
      const [seconds, micros] = time as string[];
      const now = Number(seconds) * 1_000 + Math.floor(Number(micros) / 1_000);
      const [, fullUntil = 0] = seat as string[];
      const hasRoom = limit > 0 && Number(fullUntil) <= now;
      if (!hasRoom && Number(ownEnd) <= now) return false;
      tx.write(
        ['ZREMRANGEBYSCORE', key, 0, now],
        ['ZADD', key, now + HOLD_MS, holder],
        ['PEXPIRE', key, HOLD_MS],
      );
      return true;
    },
  );
}

/** Prolongs a seat, but never takes one. After `false`, call `checkOut`. */
export function heartbeat(holdfast: Holdfast, pool: string, holder: string) {
  return checkOut(holdfast, pool, holder, 0);
}

export function giveBack(holdfast: Holdfast, pool: string, holder: string) {
  return lockOf(holdfast, pool).transact([], (_, tx) =>
    tx.write(['ZREM', `seats:{${pool}}`, holder]),
  );
}
