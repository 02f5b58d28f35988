/** A scenario of the gauntlet, and its outcomes. */

import type { Evidence } from '../check/evidence.ts';
import type { Violation } from '../check/violation.ts';
import { faults } from '../faults/index.ts';
import type { Result } from '../harness/trial.ts';

export interface Context {
  /** True for the full run, false for the short one. */
  readonly full: boolean;
  readonly seed: number;
}

export interface Scenario {
  readonly id: string;
  readonly what: string;
  readonly onlyFull?: true;
  run(context: Context): Promise<readonly Outcome[]>;
}

export interface Hits {
  readonly fault: string;
  readonly hits: number;
  /** With fewer hits than this, the run is inconclusive. */
  readonly wanted: number;
}

export interface Outcome {
  readonly what: string;
  readonly hits: readonly Hits[];
  readonly acquisitions: number;
  readonly violations: readonly Violation[];
  /** The number of overlaps and losses that are explained by lost data, which no lock can prevent. */
  readonly explained: number;
  readonly largestHandOverMs: number | undefined;
  readonly notes: readonly string[];
  /** The folder with the histories, if a check has failed. */
  readonly folder?: string;
}

export type Status = 'held' | 'violated' | 'inconclusive';

export function statusOf({ violations, hits }: Outcome): Status {
  if (violations.length > 0) return 'violated';
  return areEnough(hits) ? 'held' : 'inconclusive';
}

/** Some faults find no target. At least this fraction of the planned ones must hit. */
const ENOUGH = 0.8;

export interface OutcomeInput {
  readonly what: string;
  readonly result: Result;
  readonly planned?: Readonly<Record<string, number>>;
  /** The smallest number of hits of each fault. */
  readonly wanted?: Readonly<Record<string, number>>;
  readonly notes?: readonly string[];
}

export function outcomeOf({ what, result, planned = {}, wanted = {}, notes = [] }: OutcomeInput): Outcome {
  const { evidence, verdict, violations, hits, folder } = result;
  const enough = Object.entries(planned).map(([fault, count]) => [fault, Math.ceil(count * ENOUGH)] as const);
  const needed = Object.entries({ ...Object.fromEntries(enough), ...wanted });
  const longest = Math.max(0, ...verdict.handOffs.map(({ from, to }) => to - from));
  return {
    what,
    hits: needed.map(([fault, wanted]) => ({ fault: titleOf(fault), hits: hits.get(fault) ?? 0, wanted })),
    acquisitions: evidence.leases.length + evidence.transfers.filter(({ runs }) => runs > 0).length,
    violations,
    explained: verdict.explained.length,
    largestHandOverMs: verdict.handOffs.length > 0 ? longest : undefined,
    notes,
    ...(violations.length > 0 && { folder }),
  };
}

/** What a run must have seen to prove anything about leases that are contended, renewed and overrun. */
export function contentionIn({ leases, writes, ttlMs }: Evidence, acquisitions: number): Hits[] {
  const renewed = leases.filter(({ from, to }) => to - from > ttlMs);
  return [
    { fault: 'acquisitions', hits: leases.length, wanted: acquisitions },
    { fault: 'leases renewed past their ttl', hits: renewed.length, wanted: 2 },
    { fault: 'late writes refused', hits: writes.filter(({ accepted }) => !accepted).length, wanted: 1 },
  ];
}

export const areEnough = (all: readonly Hits[]): boolean => all.every(({ hits, wanted }) => hits >= wanted);

function titleOf(fault: string): string {
  return fault in faults ? faults[fault as keyof typeof faults].what : (TITLES[fault] ?? fault);
}

const TITLES: Readonly<Record<string, string>> = {
  block: 'event loop blocked between check and write',
  calm: 'none',
};
