/**
 * A way to protect operations on the same item from each other. Each trader has one, and runs one operation
 * at a time.
 */
import type { Redis } from 'ioredis';
import type { Listing } from '../data.ts';

/** The time limits of an operation, as in the chapter. After that it is given up. */
export const LIST_WITHIN_MS = 5_000;
export const BUY_WITHIN_MS = 10_000;

export interface Strategy {
  /** Moves an item from the seller's inventory to the market. `late`: it reached its time limit. */
  list(listing: Listing): Promise<'listed' | 'late'>;
  /** Resolves with the bought item and its price. `gone`: somebody else has bought it. */
  buy(buyer: string, member: string): Promise<Listing | 'gone' | 'late'>;
  close(): Promise<void>;
}

export interface StrategyOptions {
  /** A connection that nothing else uses. */
  readonly redis: Redis;
  /** Called whenever an operation has to start again. */
  readonly retried: () => void;
}

export function notInInventory({ item, seller }: Listing): Error {
  return new Error(`${item} is not in the inventory of ${seller}`);
}
