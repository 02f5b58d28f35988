import type { Holdfast } from 'holdfast';

const KEEP_MS = 60_000;
const MAX_HOLD_MS = 5_000; // below waitMs, so that a waiter can take over

export function cachedProduct<T>(
  holdfast: Holdfast,
  id: number,
  query: (id: number, signal: AbortSignal) => Promise<T>,
) {
  const name = `product:${id}`;
  const options = { keepMs: KEEP_MS, maxHoldMs: MAX_HOLD_MS };
  return holdfast.singleFlight(name, (run) => query(id, run.signal), options);
}
