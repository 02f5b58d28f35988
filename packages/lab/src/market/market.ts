/**
 * Runs the marketplace on its own server: every locking strategy under every load, with separate processes
 * for listers and buyers. It never uses REDIS_URL, since it deletes all data before each cell.
 */
import { availableParallelism } from 'node:os';
import { startServer } from '@holdfast/testkit';
import { Redis } from 'ioredis';
import { runCell } from './cell.ts';
import type { Load } from './data.ts';
import type { Cell, FailedCell, MarketResult } from './result.ts';
import { PROTECTED, STRATEGY_LABELS, type StrategyName } from './strategies/index.ts';

const LOADS: readonly Load[] = [
  { listers: 1, buyers: 1 },
  { listers: 5, buyers: 1 },
  { listers: 5, buyers: 5 },
];

export interface MarketOptions {
  /** How long each cell runs, up to `MAX_SECONDS`. Default 5. */
  readonly seconds?: number;
  readonly loads?: readonly Load[];
  readonly strategies?: readonly StrategyName[];
  /** Called before each cell, and once at the end with `done` equal to `of`. */
  readonly onProgress?: (progress: MarketProgress) => void;
}

export interface MarketProgress {
  readonly done: number;
  readonly of: number;
  /** The cell that begins now; `undefined` at the end. */
  readonly now: { readonly label: string; readonly load: Load } | undefined;
}

/** With ten minutes for each of eighteen cells, a run takes three hours. */
export const MAX_SECONDS = 600;

/** A cell that fails is listed in `failures`, and the run continues. */
export async function runMarket(options: MarketOptions = {}): Promise<MarketResult> {
  const { seconds = 5, loads = LOADS, strategies = PROTECTED, onProgress = () => {} } = options;
  if (!(seconds > 0 && seconds <= MAX_SECONDS)) {
    throw new RangeError(`seconds: expected a number above 0 and up to ${MAX_SECONDS}, got ${seconds}`);
  }
  await using server = await startServer();
  const redis = new Redis({ host: '127.0.0.1', port: server.port });
  const plans = loads.flatMap((load) => strategies.map((way) => ({ way, load, seconds })));
  const cells: Cell[] = [];
  const failures: FailedCell[] = [];
  try {
    for (const [done, plan] of plans.entries()) {
      const now = { label: STRATEGY_LABELS[plan.way], load: plan.load };
      onProgress({ done, of: plans.length, now });
      try {
        cells.push(await runCell(redis, plan));
      } catch (error) {
        failures.push({ way: plan.way, ...now, reason: (error as Error).message });
      }
    }
  } finally {
    redis.disconnect();
  }
  onProgress({ done: plans.length, of: plans.length, now: undefined });
  const { label } = server.binary;
  return { server: label, node: process.version, cpus: availableParallelism(), seconds, cells, failures };
}
