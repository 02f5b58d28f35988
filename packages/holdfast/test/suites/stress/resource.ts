/** The protected resource: it receives every write, and rejects stale tokens for each slot. */

/** What a contender presents to the resource, after the grant and just before the release. */
export interface Shown {
  readonly id: string;
  readonly name: string;
  readonly what: 'enter' | 'leave';
  readonly slots: readonly (readonly [slot: number, token: number])[];
}

/** A write to one slot, in the order of arrival at the resource. */
export interface Operation {
  /** Nanoseconds on the machine's monotonic clock. */
  readonly t: bigint;
  readonly id: string;
  readonly name: string;
  readonly slot: number;
  readonly token: number;
  readonly accepted: boolean;
}

export class FencedResource {
  readonly operations: Operation[] = [];
  /** The highest token so far, by name and slot. */
  readonly #highest = new Map<string, number>();

  take({ id, name, slots }: Shown): void {
    for (const [slot, token] of slots) {
      const key = `${name} ${slot}`;
      const accepted = token >= (this.#highest.get(key) ?? 0);
      if (accepted) this.#highest.set(key, token);
      this.operations.push({ t: process.hrtime.bigint(), id, name, slot, token, accepted });
    }
  }
}
