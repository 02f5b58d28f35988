/** When the command line and the dashboard consider a holder dead or hung. Pure functions. */
import type { HoldAdvice } from '../hold-times/advice.ts';

/** How late a renewal may be before it counts as missed. */
export const LATE_MS = 1_000;

/** A renewal is due after a third of the TTL. A lease without a known TTL is never overdue. */
export function isOverdue(sinceRenewalMs: number | undefined, ttlMs: number | undefined): boolean {
  return sinceRenewalMs !== undefined && ttlMs !== undefined && sinceRenewalMs > ttlMs / 3 + LATE_MS;
}

/** A shorter hold is never long: a garbage collection or a slow query explains it. */
export const MIN_LONG_HOLD_MS = 2_000;
/** A lease that has been renewed for this long is suspect even if nobody is known to want the lock. */
export const UNCONTENDED_LONG_HOLD_MS = 3_600_000;
const TIMES_USUAL = 5;
/** The limit if nothing is known about the name. After this long, a caller times out by default. */
const UNKNOWN_LIMIT_MS = 10_000;

export interface HoldLimit {
  /** How long a hold of this name usually takes at most; `undefined` if no process has published that. */
  readonly usualMs: number | undefined;
  /** A longer hold is far longer than usual. */
  readonly limitMs: number;
}

export function holdLimit(advice: HoldAdvice | undefined): HoldLimit {
  if (advice === undefined || advice.holds <= advice.lost)
    return { usualMs: undefined, limitMs: UNKNOWN_LIMIT_MS };
  // Earlier hangs that ended in a forced release must not make a hang look usual.
  const usualMs = advice.lost * 100 > advice.holds ? advice.medianMs : advice.p99Ms;
  return { usualMs, limitMs: Math.max(MIN_LONG_HOLD_MS, TIMES_USUAL * usualMs) };
}
