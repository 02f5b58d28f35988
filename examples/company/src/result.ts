/* The result of a run, as printed by `--json`. */
import type { Counters } from './ledger.ts';

export interface Phase extends Counters {
  name: string;
  /** Whether the server lost its lock state. */
  forgets: boolean;
  seen: string;
}

export interface Result {
  phases: Phase[];
  /** Processes that did not exit after SIGTERM. */
  stuck: number;
  /** The bank's final limit, and the one configured by the last release. */
  limit: number | undefined;
  expectedLimit: number;
  tookMs: number;
}

/** Describes the first violated invariant, if any. */
export function findViolation({ phases, stuck, limit, expectedLimit }: Result): string | undefined {
  const overlap = phases.find(({ forgets, overlaps }) => !forgets && overlaps > 0);
  const unexplained = phases.find(({ unexplainedWaits }) => unexplainedWaits > 0);
  const idle = phases.find(({ works }) => works === 0);
  if (overlap) return `during "${overlap.name}" there were ${overlap.overlaps} overlaps`;
  if (unexplained) return `during "${unexplained.name}" a process waited for a free lock`;
  if (idle) return `during "${idle.name}" no work was done`;
  if (stuck > 0) return `${stuck} processes did not exit`;
  return limit === expectedLimit ? undefined : `the bank's limit is ${limit}, and not ${expectedLimit}`;
}
