/** Who holds what by its own belief: from the moment its acquire resolved until it calls release, is told that it is lost, or its validity ends. */
import type { Owner, VirtualTime } from './virtual-time.ts';

/** A part of a hold: so much of one thing. */
export interface Claim {
  readonly of: string;
  readonly weight: number;
  /** Increases with every grant of that thing; a part that has none of its own omits it. */
  readonly fencingToken?: number;
}

export interface Hold {
  readonly owner: Owner;
  claims: readonly Claim[];
  readonly remainingMs: () => number;
  /** Of a process that is paused: it cannot be asked. */
  frozenUntil?: number;
  /** Released by an operator, which its holder may not know yet. */
  isForced?: boolean;
}

/** How things stood when somebody asked. */
export interface Asked {
  readonly at: number;
  /** Of each thing the highest token that had been given. */
  readonly tokens: ReadonlyMap<string, number>;
}

interface Capacity {
  readonly of: string;
  readonly capacity: number;
  isSet: boolean;
  /** Whoever asked later does not get anything by it. */
  until: number;
}

export class Believed {
  readonly violations: string[] = [];
  private readonly holds = new Set<Hold>();
  private readonly highest = new Map<string, number>();
  private readonly waiting = new Set<object>();
  /** Somebody waits, and nobody holds. */
  private idleSince = 0;
  longestIdleMs = 0;

  private readonly capacities: Capacity[];

  /** @param capacities how much there is of each thing; of all others 1 */
  constructor(
    private readonly time: VirtualTime,
    capacities: Readonly<Record<string, number>>,
  ) {
    this.capacities = Object.entries(capacities).map(([of, capacity]) => ({
      ...{ of, capacity, isSet: true, until: Number.POSITIVE_INFINITY },
    }));
  }

  /** Every token that is given to somebody who asks from now on has to be greater. */
  asked(): Asked {
    return { at: this.time.now, tokens: new Map(this.highest) };
  }

  /** There will be so much of it. Returns how that is done; until then it may be as before. */
  limit(of: string, capacity: number): () => void {
    const before = this.capacities.filter((other) => other.of === of && other.isSet);
    const one = { of, capacity, isSet: false, until: Number.POSITIVE_INFINITY };
    this.capacities.push(one);
    return () => {
      one.isSet = true;
      for (const other of before) other.until = Math.min(other.until, this.time.now);
    };
  }

  /** Somebody's lease is taken away. */
  force(random: () => number): Claim | undefined {
    const holds = [...this.holds];
    const hold = holds[Math.floor(random() * holds.length)];
    if (hold === undefined) return undefined;
    hold.isForced = true;
    this.idleSince = this.time.now;
    return hold.claims.find(({ fencingToken }) => fencingToken !== undefined);
  }

  /** Returns how that ends. */
  wait(): () => void {
    const one = {};
    if (this.waiting.size === 0) this.idleSince = Math.max(this.idleSince, this.time.now);
    this.waiting.add(one);
    return () => this.waiting.delete(one);
  }

  begin(hold: Hold, asked: Asked): void {
    this.longestIdleMs = Math.max(this.longestIdleMs, this.time.now - this.idleSince);
    const others = [...this.holds].filter((other) => other !== hold && this.isValid(other));
    if (!hold.isForced) for (const claim of hold.claims) this.check(claim, others, asked);
    this.holds.add(hold);
  }

  /** It has less from now on. */
  change(hold: Hold, claims: readonly Claim[]): void {
    hold.claims = claims;
    this.idleSince = this.time.now;
  }

  end(hold: Hold): void {
    if (this.holds.delete(hold)) this.idleSince = this.time.now;
  }

  /** What it believes then stays what it believed. */
  pause(owner: Owner): void {
    for (const hold of this.holds)
      if (hold.owner === owner) hold.frozenUntil = this.time.now + hold.remainingMs();
  }

  private check({ of, weight, fencingToken }: Claim, others: readonly Hold[], asked: Asked): void {
    const claims = others.flatMap((other) => other.claims).filter((other) => other.of === of);
    const held = claims.reduce((sum, other) => sum + other.weight, weight);
    const capacity = this.capacityOf(of, asked.at);
    if (held > capacity)
      this.violations.push(
        `${held} of ${capacity} of ${of} held at ${this.time.now}: ${claims.map((one) => one.fencingToken)} and ${fencingToken}`,
      );
    if (fencingToken === undefined) return;
    // What one has alone is given to one after the other, whoever asked first.
    const before = (capacity === weight ? this.highest : asked.tokens).get(of) ?? 0;
    if (fencingToken <= before) this.violations.push(`${of}: token ${fencingToken} after ${before}`);
    this.highest.set(of, Math.max(this.highest.get(of) ?? 0, fencingToken));
  }

  private capacityOf(thing: string, askedAt: number): number {
    const known = this.capacities.filter(({ of, until }) => of === thing && until >= askedAt);
    return known.length === 0 ? 1 : Math.max(...known.map(({ capacity }) => capacity));
  }

  private isValid(hold: Hold): boolean {
    const { owner, frozenUntil = 0, isForced = false } = hold;
    if (owner.isDead || isForced) return false;
    if (owner.pausedUntil > this.time.now) return frozenUntil > this.time.now;
    return this.time.as(owner, hold.remainingMs) > 0;
  }
}
