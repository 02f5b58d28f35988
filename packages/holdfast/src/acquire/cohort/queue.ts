/**
 * `localTurns`: one caller of this process asks the server for all of them. The lease that it gets is passed on to the callers that were waiting at that moment
 * (`Round`), and then the next process gets the lock. A caller that has not asked the server costs it nothing, not even when it gives up.
 */
import { argumentError, type Subject } from '../../errors.ts';
import type { LeaseSettings } from '../../options.ts';
import type { Acquirable } from '../../store/store.ts';
import type { Waiter } from '../waiter.ts';

/** The callers of one lock in this process, or those that want the same number of permits of a semaphore. */
export class Line {
  /** In the order in which they came. */
  private readonly waiting = new Set<Waiter>();
  /** The waiter that asks the server for all; `undefined` while the process has the lease. */
  asker: Waiter | undefined;
  /** How many leases on the server are passed on here. */
  private leases = 0;

  constructor(
    /** True for a semaphore: several leases may be held at once, so the next caller asks as soon as the one before it has its lease. */
    private readonly shared: boolean,
    private readonly ask: (waiter: Waiter) => void,
    private readonly isOver: () => void,
  ) {}

  get all(): Iterable<Waiter> {
    return this.waiting;
  }

  get first(): Waiter | undefined {
    return this.waiting.values().next().value;
  }

  /** Whether this new caller asks the server. If not, it waits for other callers of this process. */
  asks(waiter: Waiter): boolean {
    if (this.asker === undefined && (this.leases === 0 || this.shared)) this.asker = waiter;
    return this.asker === waiter;
  }

  /** Adds a waiter that does not ask the server; returns false for the one that does. */
  keeps(waiter: Waiter): boolean {
    if (waiter === this.asker) return false;
    this.waiting.add(waiter);
    return true;
  }

  /** Called when a wait has ended, with or without a lease. */
  left(waiter: Waiter): void {
    if (waiter !== this.asker) {
      this.waiting.delete(waiter);
      return;
    }
    this.asker = undefined;
    const isGranted = waiter.acceptedToken !== undefined;
    if (isGranted) this.leases++;
    if (!isGranted || this.shared) this.askNext(waiter);
  }

  /** Called when one of the leases has ended, or could not be used. */
  ended(): void {
    this.leases--;
    this.askNext();
  }

  /** @param before the waiter that gave up; the next one takes its place in the server's queue */
  private askNext(before?: Waiter): void {
    if (this.asker !== undefined) return;
    const { first } = this;
    if (first === undefined) {
      if (this.leases === 0) this.isOver();
      return;
    }
    this.waiting.delete(first);
    this.asker = first;
    if (before?.acceptedToken === undefined) first.follow(before);
    this.ask(first);
  }
}

/** @throws TypeError if the option could have no effect */
export function assertTurns({ localTurns }: LeaseSettings, { reserve }: Acquirable): void {
  if (localTurns && reserve === undefined)
    throw argumentError(
      'localTurns: expected one server; over a quorum of several each grant needs its votes, so leave it out',
    );
}

export class LocalTurns {
  private readonly lines = new Map<string, Line>();

  /** @param ask makes a waiter ask the server */
  constructor(private readonly ask: (waiter: Waiter) => void) {}

  /** The callers of a lock or semaphore that wait for other callers of this process. */
  waitersOf({ kind, name }: Subject): Waiter[] {
    const all = [...this.lines.values()].flatMap((line) => [...line.all]);
    return all.filter(({ request: { target } }) => target.kind === kind && target.name === name);
  }

  lineOf({ key, permits = 0, shared }: Acquirable): Line {
    const id = `${permits} ${key}`;
    const known = this.lines.get(id);
    if (known !== undefined) return known;
    const line = new Line(shared, this.ask, () => this.lines.delete(id));
    this.lines.set(id, line);
    return line;
  }
}
