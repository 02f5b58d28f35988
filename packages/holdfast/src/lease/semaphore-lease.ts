/** The lease of one or more permits of a semaphore. */
import type { Hold } from './hold.ts';
import { Lease } from './lease.ts';

/** A numbered permit: one of the numbers 0 to limit-1, which only one lease holds at a time. */
export interface Slot {
  /** The number of the permit, from 0. */
  readonly slot: number;
  /**
   * Increases with every lease that gets this slot. Use it for what belongs to the slot, like the fencing
   * token of a lock.
   */
  readonly fencingToken: number;
}

/**
 * The lease on one or more permits of a `Semaphore`.
 * @example
 * await holdfast.semaphore('gpus', { limit: 4, slots: true }).use((lease) => {
 *   console.log('using GPU', lease.slots[0]?.slot);
 * });
 */
export class SemaphoreLease extends Lease {
  /** How many permits this lease holds. */
  readonly permits: number;
  /**
   * One slot for each permit, the lowest first. Empty unless the semaphore has `slots: true` or uses several
   * independent servers.
   */
  readonly slots: readonly Slot[];

  /** @internal */
  constructor(hold: Hold, permits: number, slots: readonly number[] = []) {
    super(hold);
    const { fencingToken } = hold;
    this.permits = permits;
    this.slots = Object.freeze([...slots].sort((a, b) => a - b).map((slot) => ({ slot, fencingToken })));
  }

  protected override shown(): object {
    const slots = this.slots.length > 0 ? { slots: this.slots.map(({ slot }) => slot) } : {};
    return { permits: this.permits, ...slots };
  }
}
