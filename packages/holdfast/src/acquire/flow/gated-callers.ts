/**
 * The callers that wait at the gate of one server, in the order of their calls. The `Gate` decides when and
 * how many are admitted, which means that they may send their requests. This file decides which ones.
 */
import { type Group, MAX_BURST } from './group.ts';

export interface GatedCaller {
  /** The names of the locks that the caller wants. Later callers for these names queue behind it. */
  readonly names: readonly string[];
  /** Resolves when the caller is admitted, and rejects if it fails while gated. */
  readonly admission: Promise<unknown>;
  /** When the caller is expected to give up; `Infinity` if never. */
  readonly leavesAt: number;
  /** How many requests the caller sends, one after another, before its work can begin. */
  readonly requests: number;
  /** Whether the next group could be too late for the caller, given this round trip. */
  hasLastChance?(roundTripMs: number): boolean;
  /** Lets the caller send its request. `neededMs` is the expected time for one request; see `Group`. */
  admit(neededMs: number): void;
  /** Called each time that a ping has to be repeated. */
  onSilence(): void;
}

export class GatedCallers {
  /**
   * How long after its call the signal of a gated caller last aborted, by `patienceClass` (callers with a
   * similar `waitMs`). A signal does not reveal its timeout, so this serves as the estimate for the others.
   */
  readonly abortsAfterMs = new Map<string, number>();
  private readonly callers = new Set<GatedCaller>();
  /** The number of callers for each name. An admitted caller counts until it continues, a microtask later. */
  private readonly countByName = new Map<string, number>();

  get size(): number {
    return this.callers.size;
  }

  has(name: string): boolean {
    return this.countByName.size > 0 && this.countByName.has(name);
  }

  add(caller: GatedCaller): void {
    const forget = () => {
      this.callers.delete(caller);
      this.count(caller, -1);
    };
    this.callers.add(caller);
    this.count(caller, 1);
    caller.admission.then(forget, forget);
  }

  /**
   * Admits up to `size` callers, oldest first. While there are more callers than places, it passes over those
   * that would give up before their replies. Returns how many requests the admitted callers need.
   */
  admitGroup({ size, neededMs }: Group, now: number): number {
    let requests = 0;
    // This many callers have to stay gated anyway, so passing them over leaves no place in the group empty.
    let surplus = this.size - size;
    let room = size;
    for (const caller of this.callers) {
      if (surplus > 0 && caller.leavesAt - now < caller.requests * neededMs) surplus--;
      else if (room-- === 0) break;
      else {
        this.callers.delete(caller);
        caller.admit(neededMs);
        requests += caller.requests;
      }
    }
    return requests;
  }

  /**
   * Admits the callers that cannot wait for another group. To keep the order, all earlier callers for the
   * same names go too, which is why the search runs backwards. A caller does not qualify if one of its names
   * has more than `MAX_BURST` callers.
   */
  admitExpiring(roundTripMs: number): void {
    const wanted = new Set<string>();
    const hasFewCallers = (name: string) => (this.countByName.get(name) ?? 0) <= MAX_BURST;
    const going: GatedCaller[] = [];
    for (const caller of [...this.callers].reverse()) {
      const isExpiring = caller.hasLastChance?.(roundTripMs) && caller.names.every(hasFewCallers);
      if (!isExpiring && !caller.names.some(wanted.has, wanted)) continue;
      for (const name of caller.names) wanted.add(name);
      going.push(caller);
    }
    for (const caller of going.reverse()) {
      this.callers.delete(caller);
      caller.admit(0);
    }
  }

  admitAll(neededMs = 0): void {
    // Everybody fits, so nobody is passed over, and the time (0) is not used.
    this.admitGroup({ size: this.size, neededMs }, 0);
    this.abortsAfterMs.clear();
  }

  reportSilence(): void {
    for (const caller of this.callers) caller.onSilence();
  }

  private count({ names }: GatedCaller, change: number): void {
    for (const name of names) {
      const count = (this.countByName.get(name) ?? 0) + change;
      if (count === 0) this.countByName.delete(name);
      else this.countByName.set(name, count);
    }
  }
}
