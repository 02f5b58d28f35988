/**
 * The manual's rule for a semaphore's limits, and random steps that compare a store with it. Nobody waits, so
 * each step has one right answer.
 */
import { seededRandom } from '../../../../testkit/src/index.ts';
import type { Holdfast, SemaphoreLease } from '../../../src/index.ts';

interface Caller {
  readonly limit?: number;
  readonly limitVersion?: number | undefined;
}

class Rule {
  /** The limit that was passed last, apart from those of old versions. */
  latest: number | undefined;
  private version = -1;
  /** Whether a call without a version has replaced the limit of the highest version. */
  private isUnversioned = false;
  /** The operator's last number above 0. */
  private lastSet = 1;
  operator: { readonly limit: number; raises: number | 'nobody' | undefined } | undefined;

  /** The limit for all permits in use. */
  get total(): number | undefined {
    return this.operator?.limit ?? this.latest;
  }

  call({ limit, limitVersion }: Caller): void {
    if (limit === undefined || this.isOld({ limitVersion })) return;
    const { operator } = this;
    if (operator) operator.raises ??= limit;
    if (operator && (limitVersion ?? -1) > this.version && limit !== operator.raises)
      operator.raises = 'nobody';
    this.isUnversioned = limitVersion === undefined && (this.isUnversioned || limit !== this.latest);
    this.latest = limit;
    this.version = limitVersion ?? this.version;
  }

  change(limit: number | undefined): void {
    if (limit === undefined && this.operator) this.latest ??= this.lastSet;
    this.lastSet = limit || this.lastSet;
    this.operator = limit === undefined ? undefined : { limit, raises: this.latest };
  }

  limitOf(caller: Caller): number {
    if (caller.limit === undefined) return this.total ?? 0;
    if (!this.isOld(caller)) return this.underOperator(caller.limit);
    return Math.min(this.underOperator(this.latest ?? 0), this.isUnversioned ? caller.limit : Infinity);
  }

  /** How many more permits the caller may take, while each of `holders` has one. */
  roomFor(caller: Caller, holders: readonly Caller[]): number {
    const limit = this.limitOf(caller);
    const alike = holders.filter((one) => one.limit === limit || this.limitOf(one) === limit);
    return Math.max(0, Math.min((this.total ?? 0) - holders.length, limit - alike.length));
  }

  isOld({ limitVersion }: Caller): boolean {
    return limitVersion !== undefined && limitVersion < this.version;
  }

  private underOperator(limit: number): number {
    const { operator } = this;
    return operator && limit === operator.raises ? operator.limit : Math.min(limit, operator?.limit ?? limit);
  }
}

export interface Store {
  /** Each step goes through one of these. Over a quorum, some may be unable to reach a node. */
  readonly instances: readonly Holdfast[];
  /** Over a quorum, each permit has a slot, and holders can leave a caller none below its limit. */
  readonly hasSlots?: boolean;
  /** A release that knows no pauses gets none. */
  readonly lacksPauses?: boolean;
  /** Lets a name stay unused for four weeks, and returns the name under which the steps go on. */
  idle(name: string, isForgotten: boolean): Promise<string>;
  /** Waits for the commands that a step has left in flight. */
  settle?(): Promise<unknown>;
}

const STEPS = ['call', 'call', 'call', 'call', 'call', 'call', 'release', 'set', 'set', 'remove', 'idle'];
const MOST_PERMITS = 7;

/** Runs the steps of this seed. Returns them, if the store has broken the rule at the last one. */
export async function breachOf(store: Store, firstName: string, seed: number): Promise<string | undefined> {
  const random = seededRandom(seed);
  const pick = <T>(list: readonly T[]) => list[Math.floor(random() * list.length)] as T;
  const held: { readonly caller: Caller; readonly lease: SemaphoreLease }[] = [];
  const log: string[] = [];
  let [rule, name] = [new Rule(), firstName];
  const releaseAll = () => Promise.all(held.splice(0).map(({ lease }) => lease.release()));

  /** Takes permits until it is refused, and may keep one. Returns whether it got as many as it should. */
  async function call(holdfast: Holdfast): Promise<boolean> {
    const limited = { limit: pick([1, 2, 3, 4]), limitVersion: pick([undefined, undefined, 1, 2, 3]) };
    const caller: Caller = random() < 0.2 && rule.total !== undefined ? {} : limited;
    const keeps = random() < 0.3;
    rule.call(caller);
    const [least, most] = boundsFor(caller);
    const leases: SemaphoreLease[] = [];
    while (leases.length < MOST_PERMITS) {
      const lease = await holdfast.semaphore(name, caller).tryAcquire();
      await store.settle?.();
      if (lease === undefined) break;
      leases.push(lease);
    }
    log.push(`${JSON.stringify(caller)} beside ${held.length} got ${leases.length} of ${least} to ${most}`);
    for (const [i, lease] of leases.entries())
      if (keeps && i === 0) held.push({ caller, lease });
      else await lease.release();
    return least <= leases.length && leases.length <= most;
  }

  function boundsFor(caller: Caller): [least: number, most: number] {
    const holders = held.map((one) => one.caller);
    const room = rule.roomFor(caller, holders);
    const least = store.hasSlots && held.length > 0 ? 0 : room;
    if (store.instances.length === 1) return [least, room];
    // Nodes that have missed calls may be wrong about which limit was passed last, and so about whom an
    // operator raises. They are never wrong about the operator's number, or about a current caller's own.
    const { operator } = rule;
    if (operator) return [Math.min(least, 1), Math.max(0, operator.limit - held.length)];
    return caller.limit === undefined || rule.isOld(caller)
      ? [Math.min(least, 1), MOST_PERMITS]
      : [least, room];
  }

  async function step(kind: string, holdfast: Holdfast): Promise<boolean> {
    if (kind === 'call') return await call(holdfast);
    const limit = kind === 'set' ? pick([...(store.lacksPauses ? [] : [0, 0]), 1, 2, 3, 4, 5]) : undefined;
    log.push(`${kind} ${limit ?? ''}`);
    if (kind === 'release') await releaseAll();
    else if (kind === 'idle') {
      await releaseAll();
      await store.settle?.();
      name = await store.idle(name, rule.operator === undefined);
      if (rule.operator === undefined) rule = new Rule();
    } else {
      const semaphore = holdfast.semaphore(name, pick([{}, { limit: 9, limitVersion: 9 }]));
      await (limit === undefined ? semaphore.removeLimit() : semaphore.setLimit(limit));
      rule.change(limit);
    }
    return true;
  }

  try {
    for (let i = 0; i < 10; i++) {
      const holdfast = pick(store.instances);
      if (store.instances.length > 1) log.push(`instance ${store.instances.indexOf(holdfast)}:`);
      if (!(await step(pick(STEPS), holdfast))) return `seed ${seed}: ${log.join('; ')}`;
      await store.settle?.();
    }
    return undefined;
  } finally {
    await releaseAll();
  }
}
