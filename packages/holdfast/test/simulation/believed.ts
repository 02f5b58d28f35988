/**
 * Holds as their holders see them: from when acquire resolves until release is called, a loss is reported, or
 * the validity ends. A holder whose lease has expired then needs a while to stop.
 */
import type { Owner, VirtualTime } from './virtual-time.ts';

/** Part of a hold: a weight on one resource. */
export interface Claim {
  readonly of: string;
  readonly weight: number;
  /** Increases with every grant of the resource. Omitted if the claim has no token of its own. */
  readonly fencingToken?: number;
  /** Numbers of slots, which have to be below the capacity. */
  readonly slots?: readonly number[];
}

export interface Hold {
  readonly owner: Owner;
  claims: readonly Claim[];
  readonly remainingMs: () => number;
  /** Set while the process is paused and cannot be queried. */
  frozenUntil?: number;
  /** For how long the work goes on after the lease has expired. */
  readonly stopMs?: number;
  /** Released by an operator, which its holder may not know yet. */
  isForced?: boolean;
  /** Is told that the hold is still valid, whenever one begins. */
  readonly seen?: (() => void) | undefined;
}

/** A snapshot from the start of a request. */
export interface Asked {
  /** The highest token issued for each resource. */
  readonly tokens: ReadonlyMap<string, number>;
}

export const STILL_STOPPING = 'beside work that is still stopping';

export class Believed {
  readonly violations: string[] = [];
  private readonly holds = new Set<Hold>();
  /** Until when the work of each expired hold goes on. */
  private readonly stopping = new Map<Hold, number>();
  private readonly highest = new Map<string, number>();
  private readonly waiting = new Set<object>();
  /** Since when there have been waiters but no holder. */
  private idleSince = 0;
  longestIdleMs = 0;

  private readonly capacities: Map<string, number>;

  /** @param capacities the capacity of each resource; default 1 */
  constructor(
    private readonly time: VirtualTime,
    capacities: Readonly<Record<string, number>>,
  ) {
    this.capacities = new Map(Object.entries(capacities));
  }

  /** Any request from now on must get a greater token than those in this snapshot. */
  asked(): Asked {
    return { tokens: new Map(this.highest) };
  }

  /** The capacity is the highest limit that anybody has passed. `CeilingCheck` knows when a lower one applies. */
  limit(of: string, capacity: number): void {
    this.capacities.set(of, Math.max(capacity, this.capacityOf(of)));
  }

  /** An operator's change may admit waiters that a holder has kept out until now, so that time was not idle. */
  overridden(): void {
    if ([...this.holds].some((hold) => this.isValid(hold))) this.idleSince = this.time.now;
  }

  get holders(): number {
    return this.holds.size;
  }

  /** Picks a lease to force-release. */
  force(random: () => number): Claim | undefined {
    const holds = [...this.holds];
    const hold = holds[Math.floor(random() * holds.length)];
    if (hold === undefined) return undefined;
    hold.isForced = true;
    this.idleSince = this.time.now;
    return hold.claims.find(({ fencingToken }) => fencingToken !== undefined);
  }

  /** Registers a waiter. Returns a function that removes it. */
  wait(): () => void {
    const one = {};
    if (this.waiting.size === 0) this.idleSince = Math.max(this.idleSince, this.time.now);
    this.waiting.add(one);
    return () => this.waiting.delete(one);
  }

  begin(hold: Hold, asked: Asked): void {
    this.longestIdleMs = Math.max(this.longestIdleMs, this.time.now - this.idleSince);
    const others = [...this.holds].filter((other) => other !== hold && this.isValid(other));
    const working = [...new Set([...this.holds, ...this.stopping.keys()])].filter(
      (other) => other !== hold && (others.includes(other) || this.isStopping(other)),
    );
    if (this.isValid(hold)) for (const one of [hold, ...others]) one.seen?.();
    for (const claim of hold.isForced ? [] : hold.claims) {
      if (this.checkCapacity(claim, others)) this.checkCapacity(claim, working, STILL_STOPPING);
      this.checkGrant(claim, asked);
    }
    this.holds.add(hold);
  }

  /** Reduces the claims of a hold. */
  change(hold: Hold, claims: readonly Claim[]): void {
    hold.claims = claims;
    this.idleSince = this.time.now;
  }

  end(hold: Hold): void {
    if (this.holds.delete(hold)) this.idleSince = this.time.now;
  }

  /** Ends a hold whose lease has expired, and returns when its work stops. No cooldown covers a pause. */
  expire(hold: Hold): number {
    const { owner, frozenUntil = Infinity, stopMs = 0 } = hold;
    const until = (frozenUntil <= owner.pausedUntil ? frozenUntil : this.time.now) + stopMs;
    if (this.holds.has(hold)) this.stopping.set(hold, until);
    this.end(hold);
    return until;
  }

  /** Freezes the process's view of its holds. */
  pause(owner: Owner): void {
    for (const hold of this.holds)
      if (hold.owner === owner) hold.frozenUntil = this.time.now + hold.remainingMs();
  }

  /** Returns whether the claim fits. */
  private checkCapacity({ of, weight, fencingToken }: Claim, others: readonly Hold[], how = 'held'): boolean {
    const claims = others.flatMap((other) => other.claims).filter((other) => other.of === of);
    const held = claims.reduce((sum, other) => sum + other.weight, weight);
    const capacity = this.capacityOf(of);
    if (held > capacity)
      this.violations.push(
        `${held} of ${capacity} of ${of} ${how} at ${this.time.now}: ${claims.map((one) => one.fencingToken)} and ${fencingToken}`,
      );
    return held <= capacity;
  }

  private checkGrant({ of, weight, fencingToken, slots = [] }: Claim, asked: Asked): void {
    const capacity = this.capacityOf(of);
    if (slots.some((slot) => slot >= capacity))
      this.violations.push(`slots ${slots} of ${of} at ${this.time.now}, with a limit of ${capacity}`);
    if (fencingToken === undefined) return;
    // Exclusive grants are sequential, so their tokens increase regardless of request order.
    const before = (capacity === weight ? this.highest : asked.tokens).get(of) ?? 0;
    if (fencingToken <= before) this.violations.push(`${of}: token ${fencingToken} after ${before}`);
    this.highest.set(of, Math.max(this.highest.get(of) ?? 0, fencingToken));
  }

  private capacityOf(thing: string): number {
    return this.capacities.get(thing) ?? 1;
  }

  private isStopping(hold: Hold): boolean {
    const { owner, frozenUntil = 0, stopMs = 0, isForced = false } = hold;
    if (owner.isDead || isForced) return false;
    const ifPaused = owner.pausedUntil > this.time.now ? frozenUntil + stopMs : 0;
    return (this.stopping.get(hold) ?? ifPaused) > this.time.now;
  }

  private isValid(hold: Hold): boolean {
    const { owner, frozenUntil = 0, isForced = false } = hold;
    if (owner.isDead || isForced) return false;
    if (owner.pausedUntil > this.time.now) return frozenUntil > this.time.now;
    return this.time.as(owner, hold.remainingMs) > 0;
  }
}
