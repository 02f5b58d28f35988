/** The result of a run of the market, as plain data. */
import type { ChapterFigures } from './chapter.ts';
import { type Load, labelOf } from './data.ts';
import type { StrategyName } from './strategies/index.ts';

/** How long the operations of one kind took, from beginning to end. */
export interface Waits {
  readonly meanMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/**
 * The measurements of one strategy under one load. There is a cell only if no money and no items were lost.
 */
export interface Cell {
  readonly way: StrategyName;
  readonly label: string;
  readonly load: Load;
  /** The simulated round trip between the traders and the server. Absent on loopback. */
  readonly roundTripMs?: number;
  readonly seconds: number;
  readonly listed: number;
  readonly bought: number;
  /** The retries of listings and purchases together. */
  readonly retries: number;
  /**
   * Purchases in which another buyer won the race. They are not retries, since the buyer then picks another
   * listing.
   */
  readonly gone: number;
  /** Operations that timed out. */
  readonly late: number;
  readonly buying: Waits;
  readonly listing: Waits;
  readonly operationsPerSecond: number;
  /**
   * Jain's fairness index of the operations per trader, for listers or buyers, whichever is worse. 1 = all
   * did the same number, 1/n = one trader did all.
   */
  readonly fairness: number;
  /** How many commands the traders have sent to the server. */
  readonly commandsPerOperation: number;
  /** The CPU time of the server, and below that of the traders' processes, in µs. */
  readonly serverUsPerOperation: number;
  readonly workersUsPerOperation: number;
  /**
   * The parts of the machine's CPU time that the server and the traders have used, and (`othersShare`) all
   * other programs. Over the network, `ownShare` includes the proxy.
   */
  readonly ownShare: number;
  readonly othersShare: number;
  readonly in60s: In60s;
  /** The numbers for the final audit. They include the operations just before and after the counted time. */
  readonly checked: { readonly listed: number; readonly bought: number };
  readonly chapter: ChapterFigures | null;
}

interface In60s {
  readonly listed: number;
  readonly bought: number;
  readonly retries: number;
  readonly operations: number;
}

export interface MarketResult {
  /** For example "Redis 7.0.15". */
  readonly server: string;
  readonly node: string;
  readonly cpus: number;
  /** How long each cell has run, without its warm-up. */
  readonly seconds: number;
  /** How long each strategy has traded before its first cell. */
  readonly warmUpSeconds: number;
  readonly cells: readonly Cell[];
  readonly failures: readonly FailedCell[];
}

/** A cell without figures, because a process failed or because money or items were lost. */
export interface FailedCell extends Pick<Cell, 'way' | 'label' | 'load' | 'roundTripMs'> {
  readonly reason: string;
}

/** The cells of one network, by strategy. */
export type Contest = ReadonlyMap<StrategyName, Cell>;

/** For each network, its cells with five listers and five buyers, who compete most for the lock. */
export function contestsOf({ cells }: MarketResult): Contest[] {
  const contended = cells.filter(({ load }) => labelOf(load) === '5+5');
  return [...new Set(contended.map(({ roundTripMs }) => roundTripMs))].map(
    (network) =>
      new Map(contended.filter((cell) => cell.roundTripMs === network).map((cell) => [cell.way, cell])),
  );
}
