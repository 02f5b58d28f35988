/** The pending acquires of one instance by name, for `maxWaiters` and `maxOutageMs`. */
import { QueueFullError, type Subject } from '../errors.ts';
import type { LeaseSettings } from '../options.ts';
import type { Clock } from '../util/clock.ts';
import { Outage } from './outage.ts';

interface Caller {
  readonly target: Subject;
  readonly settings: LeaseSettings;
  readonly queues: boolean;
  cancel(error: unknown): void;
}

export class Backlog {
  private callers = 0;
  /** Callers that wait, or will unless their first request succeeds. */
  private queuing = 0;
  private readonly waiting = new Set<Caller>();

  constructor(
    readonly outage: Outage,
    private readonly onEmpty: () => void,
  ) {}

  /**
   * @param capacity how many of the callers whose first request is in flight can become holders
   * @throws QueueFullError
   */
  assertRoom({ target, queues, settings: { maxWaiters } }: Caller, capacity: number): void {
    if (queues && (this.waiting.size >= Math.max(1, maxWaiters) || this.queuing >= maxWaiters + capacity))
      throw new QueueFullError(target, maxWaiters);
  }

  add({ queues }: Caller): void {
    this.callers++;
    if (queues) this.queuing++;
  }

  /** In a burst, only the server's replies tell how many callers have to wait. Those over the limit are rejected then. */
  waits(caller: Caller): void {
    const { maxWaiters } = caller.settings;
    if (this.waiting.size < maxWaiters || this.waiting.has(caller)) this.waiting.add(caller);
    // Not synchronously: the caller is still being queued.
    else void Promise.resolve().then(() => caller.cancel(new QueueFullError(caller.target, maxWaiters)));
  }

  remove(caller: Caller): void {
    this.waiting.delete(caller);
    if (caller.queues) this.queuing--;
    if (--this.callers === 0) this.onEmpty();
  }
}

export class Backlogs {
  /** An instance that never uses one of the two options does not pay for this index. */
  isEnabled = false;
  private readonly byKey = new Map<string, Backlog>();

  constructor(private readonly clock: Clock) {}

  of(key: string): Backlog {
    let backlog = this.byKey.get(key);
    if (backlog === undefined) {
      backlog = new Backlog(new Outage(this.clock), () => this.byKey.delete(key));
      this.byKey.set(key, backlog);
    }
    return backlog;
  }
}
