/* Computes a scene's result from the marketplace's counters and the workers' reports. */
import type { Ledger } from './ledger.ts';
import { percentile } from './percentile.ts';
import type { Tally } from './protocol.ts';
import type { CallStats, Guarded } from './result.ts';
import { LIMIT } from './rules.ts';

export function judge(ledger: Ledger, tookMs: number): CallStats {
  const { calls, refused, mostAtOnce } = ledger;
  return {
    calls,
    refused,
    acceptedPerSecond: ((calls - refused) / tookMs) * 1000,
    mostAtOnce,
    highest: Math.max(...mostAtOnce),
    accountsOverLimit: mostAtOnce.filter((max) => max > LIMIT).length,
    tookMs,
  };
}

export function withTallies(stats: CallStats, tallies: readonly Tally[]): Guarded {
  const busyMs = tallies.flatMap((tally) => tally.busyMs);
  return {
    ...stats,
    busy: busyMs.length,
    busyMedianMs: percentile(busyMs, 0.5),
    busyP99Ms: percentile(busyMs, 0.99),
    lost: tallies.reduce((sum, { lost }) => sum + lost, 0),
  };
}
