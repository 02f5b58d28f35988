/* The result of a run, as printed by `--json`. */

export interface Sale {
  stock: number;
  sold: number;
  oversold: number;
  /** The refund owed for oversold tickets. */
  toRefund: number;
  currency: string;
  tookMs: number;
}

export interface LockedSale extends Sale {
  /** Releases that made a waiter the holder. */
  handOffs: number;
  /** From just before a release until the next holder's code runs. */
  medianMs: number;
  p99Ms: number;
  /** Holds that began before the previous one ended. */
  overlaps: number;
}

export interface Killed {
  ttlMs: number;
  /** The lease's remaining TTL and cooldown just before the kill, according to the server. */
  leftMs: number | undefined;
  nextAfterMs: number;
}

export interface Stopped {
  ttlMs: number;
  stoppedForMs: number;
  /** From SIGSTOP until the next waiter acquired the lock. */
  nextAfterMs: number;
  refused: boolean;
  /** The stale writer's fencing token. */
  token: number;
  /** The highest token that the store had seen. */
  highest: number;
}

export interface Result {
  server: string | null;
  workers: 'processes' | 'tasks';
  withoutLock: Sale;
  withLock: LockedSale;
  killed: Killed | null;
  stopped: Stopped | null;
  /** Why scenes were left out. */
  skipped: string | null;
  tookMs: number;
}

/** Describes the first violated invariant, if any. */
export function findViolation({ withLock, stopped }: Result): string | undefined {
  if (withLock.oversold !== 0) return `with the lock ${withLock.oversold} tickets were oversold`;
  if (withLock.overlaps > 0) return `the lock had two holders at once, ${withLock.overlaps} times`;
  if (stopped && !stopped.refused) return "the paused worker's stale write was accepted";
  return undefined;
}
