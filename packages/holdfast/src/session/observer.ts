/** How the hold times, the heartbeat and OpenTelemetry observe an instance. Users have the events instead. */

import type { LeaseLostReason, Subject } from '../errors.ts';
import type { Granted } from '../protocol/grant.ts';
import type { Target } from '../store/target.ts';

/** What an observer sees of a hold. */
export interface ObservedHold {
  readonly target: Subject & { readonly key: string };
  /** An upgrade changes this. */
  readonly fencingToken: number;
  readonly ttlMs: number;
  readonly settings: { readonly minHoldMs: number };
  /** Whether it is renewed in the background. */
  readonly isRenewed: boolean;
}

export interface HoldEnd {
  /** `released` even if the release got no reply. */
  readonly how: 'released' | 'detached' | LeaseLostReason;
  readonly heldMs: number;
  /** How long it would still have been valid, in ms; 0 if it was over. */
  readonly leftMs: number;
}

export type WaitEnd = { readonly grant: Granted } | { readonly error: unknown } | { readonly shared: true };

export type HoldEnded = (end: HoldEnd, hold: ObservedHold) => void;

/**
 * The `…Began` methods are called in the async context of the acquire, and what they return is called once,
 * at the end. None may throw.
 */
export interface Observer {
  holdBegan?(hold: ObservedHold): HoldEnded | undefined;
  waitBegan?(target: Target): (end: WaitEnd) => void;
  /** The server may have lost all its data. */
  dataLost?(): void;
}
