/** What fixtures pass to `new Holdfast`, so that a busy machine neither ends a lease nor fails a command. */
export const PATIENT = { ttlMs: 600_000, waitMs: 45_000, commandTimeoutMs: 30_000 } as const;

/** Overrides `PATIENT`, for a test that is about the library's defaults, or waits for one of them. */
export const DEFAULT_TIMEOUTS = { ttlMs: undefined, waitMs: undefined, commandTimeoutMs: undefined } as const;

/** The default cooldown of a renewed lease whose ttl is 10 s or more. */
export const COOLDOWN_MS = 5_000;
