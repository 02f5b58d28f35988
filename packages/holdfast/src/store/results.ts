/**
 * How a store passes the outcome of `singleFlight` from its runner to the waiting processes. A run is
 * identified by the fencing token of its lease. All points in time are in ms of the server's clock.
 */
import type { CallLimits } from './target.ts';

/** As the `after` of a read: any run that is not forgotten. Only a store with flow control gets it. */
export const UNFORGOTTEN = -1;

export interface NewResult {
  readonly payload: string;
  /** When the run ended, at the latest. */
  readonly endedAt: number;
  /** How long after that later callers get it, too. */
  readonly keepMs: number;
  /** Whether version 1.1 must not see it, because it could mistake the payload for a value. */
  readonly isHidden: boolean;
}

export interface Published {
  /** When `forget` was first called during the run. */
  readonly forgottenAt: number | undefined;
}

export interface FlightState extends Published {
  readonly now: number;
  /** The latest run that has a result or was forgotten; 0 if there is none. */
  readonly lastRun: number;
  /** It is for the callers that had come by `validUntil`. */
  readonly result: { readonly payload: string; readonly validUntil: number } | undefined;
  /**
   * Whoever holds the lock. The token is 0 for another library, and `remainingMs` is -1 without an expiry.
   */
  readonly holder: { readonly token: number; readonly remainingMs: number } | undefined;
  /** The latest run whose function threw; 0 if there is none. */
  readonly lastFailure: number;
  /** The latest failure after which no other process tries. */
  readonly finalFailure: { readonly run: number; readonly at: number; readonly error: string } | undefined;
}

export interface StoredResult {
  /** Includes the result if it is from a run later than `after` or, without `after`, if it is still kept. */
  read(after: number | undefined, limits: CallLimits): Promise<FlightState>;
  /**
   * Stores the result and makes the lock's waiters poll. `undefined` unless the lease `value` holds the lock.
   */
  publish(value: string, result: NewResult, limits: CallLimits): Promise<Published | undefined>;
  /**
   * Records a failure if the lease `value` holds the lock. With an error it is final, and the waiters poll.
   */
  fail(value: string, error: string | undefined, limits: CallLimits): Promise<void>;
  /** Limits the stored result, and that of the run in progress, to the callers that have come so far. */
  forget(limits: CallLimits): Promise<void>;
}
