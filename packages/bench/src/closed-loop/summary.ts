/** Statistics of all workers' turns within the measured window. */
import { jain, median, quantile, sum } from '../stats.ts';
import type { Turn } from './turn.ts';

export interface Window {
  readonly from: number;
  readonly until: number;
}

export interface Contended {
  readonly acquisitions: number;
  readonly perSecond: number;
  /** Utilisation: time held / elapsed time, per permit. */
  readonly use: number;
  /**
   * From the first request to the grant, including retries. Unfinished waits count up to the end of the
   * window.
   */
  readonly waitMeanMs: number;
  readonly waitP50Ms: number;
  readonly waitP99Ms: number;
  readonly waitMaxMs: number;
  readonly jain: number;
  /** How often `acquire` gave up. */
  readonly failures: number;
  readonly failedReleases: number;
  /** Holds that exceeded the limit. */
  readonly violations: number;
}

/** @param workers each worker's turns, including the warm-up  @param limit the number of permits */
export function summarize(workers: readonly (readonly Turn[])[], window: Window, limit = 1): Contended {
  const turns = workers.flat();
  const waits = turns.flatMap((turn) => waitWithin(turn, window));
  const acquisitions = grantsWithin(turns, window);
  const runMs = window.until - window.from;
  return {
    acquisitions,
    perSecond: (acquisitions * 1_000) / runMs,
    use: heldWithin(turns, window) / runMs / limit,
    waitMeanMs: waits.reduce((a, b) => a + b, 0) / waits.length,
    waitP50Ms: median(waits),
    waitP99Ms: quantile(waits, 0.99),
    waitMaxMs: quantile(waits, 1),
    jain: jain(workers.map((own) => grantsWithin(own, window))),
    failures: turns.flatMap(({ failedAt }) => failedAt).filter((at) => isWithin(at, window)).length,
    failedReleases: turns.filter(({ releaseFailed }) => releaseFailed).length,
    violations: countOverlaps(holdsOf(turns), limit),
  };
}

const isWithin = (at: number | undefined, { from, until }: Window): boolean =>
  at !== undefined && at >= from && at < until;

const grantsWithin = (turns: readonly Turn[], window: Window): number =>
  turns.filter(({ acquiredAt }) => isWithin(acquiredAt, window)).length;

/** Empty for a grant during the warm-up. */
function waitWithin(
  { requestedAt, acquiredAt = Number.POSITIVE_INFINITY }: Turn,
  { from, until }: Window,
): number[] {
  return acquiredAt < from || requestedAt >= until ? [] : [Math.min(acquiredAt, until) - requestedAt];
}

function heldWithin(turns: readonly Turn[], { from, until }: Window): number {
  const parts = holdsOf(turns).map(
    ([start, end, permits = 1]) => permits * (Math.min(end, until) - Math.max(start, from)),
  );
  return sum(parts.map((part) => Math.max(part, 0)));
}

type Hold = readonly [start: number, end: number, permits?: number];

function holdsOf(turns: readonly Turn[]): Hold[] {
  return turns.flatMap(({ acquiredAt, releasedAt = Number.POSITIVE_INFINITY, permits = 1 }) =>
    acquiredAt === undefined ? [] : [[acquiredAt, releasedAt, permits] as const],
  );
}

/** A hold is recorded from after its grant to before its release, so every overlap is real. */
export function countOverlaps(holds: readonly Hold[], limit = 1): number {
  let overlaps = 0;
  let lasting: Hold[] = [];
  for (const hold of [...holds].sort(([a], [b]) => a - b)) {
    const [start] = hold;
    lasting = [...lasting.filter(([, end]) => end > start), hold];
    if (sum(lasting.map(([, , permits = 1]) => permits)) > limit) overlaps++;
  }
  return overlaps;
}
