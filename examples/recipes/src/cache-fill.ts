import type { Holdfast } from 'holdfast';

const KEEP_MS = 60_000;
const MAX_HOLD_MS = 5_000; // well above your slowest call
const waitMs = 3 * MAX_HOLD_MS; // leaves a waiter time to take over

export function cachedProduct<T>(
  holdfast: Holdfast,
  id: number,
  query: (id: number, signal: AbortSignal) => Promise<T>,
) {
  const name = `product:${id}`;
  const options = { keepMs: KEEP_MS, maxHoldMs: MAX_HOLD_MS, waitMs };
  return holdfast.singleFlight(name, (run) => query(id, run.signal), options);
}
