/** Random numbers from a seed. The same seed gives the same numbers. */
import { seededRandom } from '@holdfast/testkit';

export interface Random {
  /** From 0 to 1, 1 excluded. */
  next(): number;
  /** A whole number from 0 to n - 1. */
  below(n: number): number;
  between(min: number, max: number): number;
  pick<T>(list: readonly T[]): T;
}

export function seeded(seed: number): Random {
  const next = seededRandom(seed);
  const below = (n: number) => Math.floor(next() * n);
  return {
    next,
    below,
    between: (min, max) => min + next() * (max - min),
    pick: (list) => {
      if (list.length === 0) throw new RangeError('there is nothing to pick from');
      return list[below(list.length)] as (typeof list)[number];
    },
  };
}

/** Derives several independent seeds from one. */
export const derived = (seed: number, index: number): number => Math.imul(seed, 10_007) + index;
