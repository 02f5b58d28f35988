import type { Holdfast } from 'holdfast';

const KEEP_MS = 60_000;
const MAX_HOLD_MS = 5_000; // below waitMs, so that a waiting process has time to take over

export function readPrice<T>(
  holdfast: Holdfast,
  id: number,
  query: (signal: AbortSignal) => Promise<T>,
) {
  const options = { keepMs: KEEP_MS, maxHoldMs: MAX_HOLD_MS };
  return holdfast.singleFlight(
    `price:${id}`,
    ({ signal }) => query(signal),
    options,
  );
}

/**
 * Once this has resolved, a new `readPrice` in any process sees the update. After a rejection, call it again.
 */
export async function writePrice(
  holdfast: Holdfast,
  id: number,
  update: () => Promise<unknown>, // resolves after the commit
) {
  try {
    await update();
  } finally {
    await holdfast.forget(`price:${id}`); // an update that rejects may have been committed anyway
  }
}
