import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

/** The number of slots in a cluster. */
export const SLOTS = 16_384;

/** The slot of a key, or of its hash tag. The package has no type declarations. */
export const keySlot: (key: string) => number = require('cluster-key-slot');

export interface SlotRange {
  from: number;
  to: number;
}

/** Divides all slots evenly among the masters. */
export function splitSlots(masters: number): SlotRange[] {
  const edge = (i: number) => Math.round((i * SLOTS) / masters);
  return Array.from({ length: masters }, (_, i) => ({ from: edge(i), to: edge(i + 1) - 1 }));
}
