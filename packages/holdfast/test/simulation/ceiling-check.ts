/** Records the calls of a semaphore and of its operators, and checks them against the rule for limits. */
import { breachesOf, type LimitedCall, type Override } from '../../../testkit/src/ceiling.ts';
import type { SemaphoreLease } from '../../src/index.ts';
import type { AnyLease } from './contest.ts';
import type { VirtualTime } from './virtual-time.ts';

/** Without faults, a request arrives within this time. */
const DELIVERY_MS = 50;

export class CeilingCheck {
  private readonly calls: LimitedCall[] = [];
  private readonly overrides: Override[] = [];
  private events = 0;

  /** @param isCalm whether the run has no faults. With them, a request may arrive at any later time. */
  constructor(
    private readonly time: VirtualTime,
    private readonly isCalm: boolean,
  ) {}

  /** Returns a function for the call's outcome, which returns one for each time that its lease is seen valid. */
  call(
    wants: Pick<LimitedCall, 'limit' | 'permits' | 'takesTurns'>,
  ): (lease: AnyLease | undefined) => () => void {
    const id = `#${this.calls.length}`;
    const call: { -readonly [K in keyof LimitedCall]: LimitedCall[K] } = {
      ...wants,
      id,
      from: this.now(),
      to: Infinity,
    };
    this.calls.push(call);
    return (lease) => {
      const from = this.now();
      if (this.isCalm) call.to = from + DELIVERY_MS;
      const slots = lease && 'slots' in lease ? (lease as SemaphoreLease).slots.map(({ slot }) => slot) : [];
      return () => {
        call.held = { from, to: this.now(), slots };
      };
    };
  }

  /** Returns a function to call once the operator's call has resolved. */
  override(limit: number | undefined): () => void {
    const override = { limit, from: this.now(), to: Infinity };
    this.overrides.push(override);
    return () => {
      override.to = this.now();
    };
  }

  violations(): string[] {
    const breaches = breachesOf({ calls: this.calls, overrides: this.overrides });
    // One of each kind is enough.
    return [...new Map([...breaches].reverse())].map((breach) => breach.join(': '));
  }

  /** Strictly increasing, so that the events of one moment keep their order. */
  private now(): number {
    return this.time.now + ++this.events * 1e-9;
  }
}
