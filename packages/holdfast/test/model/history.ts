/**
 * What the callers of a scenario observed. All instances run in one process, so all times come from one
 * monotonic clock.
 */
import type { Override } from '../../../testkit/src/ceiling.ts';
import type { LeaseLostReason, LeaseOptions } from '../../src/index.ts';
import type { Topology } from './deployment.ts';
import type { NetworkFault, Request, Scenario, Setup } from './scenario.ts';

import { now } from './time.ts';

export interface Span {
  readonly from: number;
  to: number;
}

/** A call that asks for a lease, until it got one or failed. */
export interface Attempt extends Span {
  readonly id: number;
  readonly instance: number;
  readonly method: Request['method'] | 'adopt' | 'upgrade';
  readonly names: readonly string[];
  readonly options: LeaseOptions & { readonly waitMs: number };
  readonly identifier?: string | undefined;
  /** What it asks of the semaphore. */
  readonly wants?: { readonly limit: number; readonly permits: number } | undefined;
  readonly nested?: boolean;
  /** The call whose work has made this one. */
  readonly outer?: Attempt;
  /** What the caller got, whether that was valid when its work began, and when the work ended. */
  work?: { readonly tokens: Readonly<Record<string, number>>; readonly wasHeld: boolean; to: number };
  /** The hold that is adopted or upgraded. */
  readonly continues?: Hold;
  /** `granted`, `busy`, `aborted`, or the name of the error. */
  outcome?: string;
  /** For `use` and `tryUse`: the state of the lease when the function returned, and how the call settled. */
  finished?: { readonly at: number; readonly remainingMs: number; readonly lost: boolean; error?: string };
}

/** Whether the call runs a function under its lease. */
export const isUse = ({ method }: Attempt): boolean => method === 'use' || method === 'tryUse';

/**
 * One lease in one mode, until the holder gave it up or lost it. Adoption, upgrade and downgrade each begin
 * another hold.
 */
export interface Hold extends Span {
  readonly attempt: Attempt;
  readonly name: string;
  readonly token: number;
  readonly holderId: string;
  readonly permits: number;
  readonly slots: readonly number[];
  readonly mode: Request['mode'] | 'permits';
  readonly previous: Hold | undefined;
  /** Every ttl that was requested for the lease. */
  readonly ttls: number[];
  renewing: boolean;
  /** The last time at which `isHeld` was true. */
  heldAt: number;
  /** When the lease would have expired, as of `heldAt`. */
  validUntil: number;
  lost?: LeaseLostReason;
  detached?: { readonly ttlMs: number; readonly validUntil: number };
}

export class History<S extends Setup = Scenario> {
  readonly from = now();
  to = Infinity;
  readonly attempts: Attempt[] = [];
  readonly holds: Hold[] = [];
  readonly faults: (Span & { kind: NetworkFault['do'] })[] = [];
  readonly closes: (Span & { instance: number; drainMs: number })[] = [];
  readonly evictions: (Span & { token: number; released: boolean })[] = [];
  /** Every limit beside that of the scenario. */
  readonly limits: number[] = [];
  readonly overrides: Override[] = [];
  readonly guards: { key: string; outcome: string; applied?: number }[] = [];
  /** Names that were still taken after all instances had closed. */
  readonly leftTaken: string[] = [];
  /** Queue entries of callers that had left, and that outlasted the recovery from a fault. */
  readonly abandonedEntries: string[] = [];
  persistentKeys: string[] = [];
  stalls: readonly Span[] = [];
  readonly trace: string[] = [];

  constructor(
    readonly scenario: S,
    readonly topology: Topology,
  ) {}

  log(text: string): void {
    this.trace.push(`${(now() - this.from).toFixed(0).padStart(6)} ${text}`);
  }

  /** How long this process or a server was unresponsive. */
  stalledMs(from: number, to: number): number {
    return overlapMs(this.stalls, from, to);
  }

  /** Stalls plus network faults. Overlapping ones count twice, which errs on the lenient side. */
  disturbedMs(from: number, to: number): number {
    return this.stalledMs(from, to) + overlapMs(this.faults, from, to);
  }

  /** How long everything was certainly working. */
  healthyMs(from: number, to: number): number {
    return to - from - this.disturbedMs(from, to);
  }
}

function overlapMs(spans: readonly Span[], from: number, to: number): number {
  return spans.reduce((sum, span) => sum + Math.max(0, Math.min(to, span.to) - Math.max(from, span.from)), 0);
}
