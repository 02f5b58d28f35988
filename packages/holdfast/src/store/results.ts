/** How a store passes the result of `singleFlight` from its runner to the waiting processes. */

export interface NewResult {
  readonly payload: string;
  /** How long callers that come after the run get it, too. */
  readonly keepMs: number;
  /** How long it is stored, at least `keepMs`. */
  readonly ttlMs: number;
}

export interface LastRun {
  /** Identifies the run; `'0'` if no result is stored. */
  readonly id: string;
  /** `keptMs` is what remains of `keepMs`, and negative once that is over. */
  readonly result?: { readonly payload: string; readonly keptMs: number };
}
