import type { Load } from './data.ts';
import type { StrategyName } from './strategies/index.ts';

export interface CellPlan {
  readonly way: StrategyName;
  readonly load: Load;
  readonly seconds: number;
  /** Absent on loopback. */
  readonly roundTripMs?: number;
}
