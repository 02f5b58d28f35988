/** Lets the hold times and OpenTelemetry observe every hold of an instance. Users have the events instead. */
import type { LeaseLostReason, Subject } from '../errors.ts';

/** What an observer sees of a hold. */
export interface ObservedHold {
  readonly target: Subject & { readonly key: string };
  /** An upgrade changes this. */
  readonly fencingToken: number;
  readonly ttlMs: number;
  /** Whether it is renewed in the background. */
  readonly isRenewed: boolean;
}

export interface HoldEnd {
  /** `released` even if the release got no answer. */
  readonly how: 'released' | 'detached' | LeaseLostReason;
  readonly heldMs: number;
  /** How long it would still have been valid, in ms; 0 if it was over. */
  readonly leftMs: number;
}

/**
 * Called when a hold begins, in the async context of its `acquire`. The function that it returns is called once, when the hold is over. Neither
 * may throw.
 */
export type Follow = (hold: ObservedHold) => (end: HoldEnd) => void;
