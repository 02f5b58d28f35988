import type { Holdfast } from 'holdfast';

const MAX_HOLD_MS = 30 * 60_000; // well above your longest migration

/** Resolves when the schema is up to date. Start serving only after that. */
export function migrate(
  holdfast: Holdfast,
  applyPendingMigrations: (signal: AbortSignal) => Promise<void>,
) {
  const lock = holdfast.lock('migrate', {
    waitMs: Infinity,
    maxHoldMs: MAX_HOLD_MS,
  });
  return lock.use(({ signal }) => applyPendingMigrations(signal));
}
