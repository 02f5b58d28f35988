/**
 * The resource that the locks protect. It serializes operations, rejects a fencing token lower than one it
 * has seen, and counts concurrent holders regardless of their tokens.
 */

export interface Access {
  readonly id: string;
  readonly name: string;
  readonly what: 'enter' | 'leave';
  /** One entry for a lock, and one for each slot of a semaphore, with its fencing token. */
  readonly slots: readonly (readonly [slot: number, token: number])[];
  readonly permits: number;
}

export interface Operation {
  readonly id: string;
  readonly name: string;
  readonly slot: number;
  readonly token: number;
  readonly accepted: boolean;
}

interface Holder {
  readonly pid: number;
  readonly permits: number;
  readonly from: bigint;
}

export class FencedResource {
  /** If false, every token is accepted, which exposes the damage of a late write. */
  readonly #fenced: boolean;
  /** The highest token so far, for each name and slot. */
  readonly #highest = new Map<string, number>();
  readonly #active = new Map<string, Map<string, Holder>>();
  readonly #peak = new Map<string, number>();

  constructor({ fenced }: { readonly fenced: boolean }) {
    this.#fenced = fenced;
  }

  apply(pid: number, { id, name, what, slots, permits }: Access): Operation[] {
    if (what === 'enter') this.#enter(name, id, { pid, permits, from: process.hrtime.bigint() });
    else this.#active.get(name)?.delete(id);
    return slots.map(([slot, token]) => ({
      id,
      name,
      slot,
      token,
      accepted: this.#accepts(name, slot, token),
    }));
  }

  #accepts(name: string, slot: number, token: number): boolean {
    const key = `${slot} ${name}`;
    if (this.#fenced && token < (this.#highest.get(key) ?? 0)) return false;
    this.#highest.set(key, token);
    return true;
  }

  #enter(name: string, id: string, one: Holder): void {
    const active = this.#active.get(name) ?? new Map<string, Holder>();
    this.#active.set(name, active.set(id, one));
    const permits = [...active.values()].reduce((sum, { permits }) => sum + permits, 0);
    this.#peak.set(name, Math.max(permits, this.#peak.get(name) ?? 0));
  }

  /** When this holder entered, in ns, unless it has left. */
  enteredAt({ name, id }: Access): bigint | undefined {
    return this.#active.get(name)?.get(id)?.from;
  }

  /** The processes that use the resource under this lock's name. */
  holders(name: string): number[] {
    return [...(this.#active.get(name)?.values() ?? [])].map(({ pid }) => pid);
  }

  removeProcess(pid: number): void {
    for (const active of this.#active.values())
      for (const [id, one] of active) if (one.pid === pid) active.delete(id);
  }

  /** For each name, the peak number of permits in use. */
  get peak(): Record<string, number> {
    return Object.fromEntries(this.#peak);
  }
}
