/**
 * The figures of the chapter that docs/tools/lab.md names, for 5 listers and 5 buyers in 60 seconds. Its
 * argument is based on them.
 */
import type { StrategyName } from './strategies/index.ts';

export interface ChapterFigures {
  readonly load: string;
  /** Listings and purchases together. The chapter says "more than" this. */
  readonly operationsOver?: number;
  readonly retries: number;
  readonly meanWaitMs: number;
  /** Set if the chapter says that the mean wait is "under" this. */
  readonly under?: true;
}

export const CHAPTER: Readonly<Partial<Record<StrategyName, ChapterFigures>>> = {
  watch: { load: '5+5', retries: 161_000, meanWaitMs: 498 },
  'chapter-market': { load: '5+5', retries: 0, meanWaitMs: 14 },
  'chapter-item': { load: '5+5', operationsOver: 220_000, retries: 0, meanWaitMs: 3, under: true },
};
