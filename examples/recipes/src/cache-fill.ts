import type { Holdfast } from 'holdfast';

const MAX_HOLD_MS = 5_000; // below waitMs, so that a waiting process has time to take over

export function cachedProduct<T>(
  holdfast: Holdfast,
  id: number,
  query: (id: number, signal: AbortSignal) => Promise<T>,
) {
  const options = { keepMs: 60_000, maxHoldMs: MAX_HOLD_MS };
  return holdfast.singleFlight(
    `product:${id}`,
    ({ signal }) => query(id, signal),
    options,
  );
}
