/**
 * The events of an instance, which are also published on `node:diagnostics_channel`. No event contains a
 * holderId, since that proves ownership.
 */
import { type Channel, channel } from 'node:diagnostics_channel';
import { EventEmitter } from 'node:events';
import type { LeaseLostReason } from './errors.ts';
import type { ForceReleaseOutcome, ReleaseOutcome } from './protocol/grant.ts';
import { monotonicClock } from './util/clock.ts';
import { quote } from './util/messages.ts';

/**
 * The events that `holdfast.on()` can listen to, with their payloads. `name` is the name of the lock or
 * semaphore, `heldMs` is how long the lease was held, `tookMs` is how long the operation took, and
 * `remainingMs` is how long the lease is still valid.
 */
export interface HoldfastEvents {
  /**
   * A lease was acquired, or it was upgraded and has a new fencing token. `handedOff` is true if the previous
   * holder passed it on directly.
   */
  acquired: { name: string; fencingToken: number; ttlMs: number; tookMs: number; handedOff: boolean };
  /**
   * A wait ended, with or without a lease. The outcome `shared` means that `singleFlight` got the outcome of
   * another process's run, and `skipped` that a try with a `waitMs` has reported that it did not acquire.
   */
  waited: {
    name: string;
    waitedMs: number;
    outcome: 'acquired' | 'shared' | 'skipped' | 'timeout' | 'aborted' | 'deadlock' | 'failed';
  };
  /** A release by this instance made the next waiter the holder. */
  handedOff: { name: string; fencingToken: number; heldMs: number };
  /** The server confirmed a renewal. */
  renewed: { name: string; fencingToken: number; tookMs: number; remainingMs: number };
  /** A renewal got no reply. It is retried until the lease expires. */
  renewalUnknown: { name: string; fencingToken: number; remainingMs: number; error: Error };
  /** A lease ended before its release, and its `signal` aborts. */
  lost: { name: string; fencingToken: number; heldMs: number; reason: LeaseLostReason };
  /** A lease was detached: it has ended in this process, and another process may adopt it. */
  detached: { name: string; fencingToken: number; heldMs: number };
  /**
   * A release has settled. The outcome `unknown` means that no reply came, and the release is retried until
   * the lease expires. `unused` is set if no work has begun under the lease, as when `all()` gives back one part
   * because another is taken.
   */
  released: {
    name: string;
    fencingToken: number;
    heldMs: number;
    tookMs: number;
    outcome: ReleaseOutcome | 'unknown';
    unused?: true;
  };
  /** A retried release got its reply, `lateMs` after the first attempt. */
  releasedLate: { name: string; fencingToken: number; lateMs: number; outcome: ReleaseOutcome };
  /**
   * `forceRelease` of this instance released somebody's lease. A holder in another instance learns of it at
   * its next renewal.
   */
  forceReleased: { name: string; fencingToken: number | undefined; outcome: ForceReleaseOutcome };
  /**
   * Something works, but not as well as it should. The codes are listed in docs/reference/errors.md.
   *
   * If nobody listens, it becomes a process warning, once for each code and instance. Only these codes can
   * repeat: `HOLDFAST_DETACH_FAILED`, `HOLDFAST_LEADER_FAILED`, `HOLDFAST_LEADERSHIP_LOST`,
   * `HOLDFAST_NODE_FAILING`, `HOLDFAST_RUN_HUNG`, `HOLDFAST_SERVER_BEHIND` and `HOLDFAST_STILL_TRYING`.
   */
  warning: { code: string; message: string };
}

/** The name of one of the `HoldfastEvents`. */
export type HoldfastEventName = keyof HoldfastEvents;

const NAMES: readonly HoldfastEventName[] = [
  'acquired',
  'waited',
  'handedOff',
  'renewed',
  'renewalUnknown',
  'lost',
  'detached',
  'released',
  'releasedLate',
  'forceReleased',
  'warning',
];

const channels = Object.fromEntries(NAMES.map((name) => [name, channel(`holdfast:${name}`)])) as Record<
  HoldfastEventName,
  Channel
>;

/** Bounds the memory of `Events.warned`. Beyond it, a `warning` event for a new subject can repeat. */
const MAX_WARNED = 10_000;

type Listener<K extends HoldfastEventName> = (event: HoldfastEvents[K]) => void;

export class Events {
  private readonly emitter = new EventEmitter();
  /** What `warn` has reported: each code by itself, and each pair of a code and its subject. */
  private readonly warned = new Set<string>();
  /** For each code, when `isNewOutage` last returned true. */
  private readonly outageWarnedAt = new Map<string, number>();

  on<K extends HoldfastEventName>(name: K, listener: Listener<K>): void {
    this.emitter.on(name, listener);
    if (NAMES.includes(name)) return;
    const what = `on(${quote(String(name))}): there is no such event, so the listener is never called`;
    const hint = 'Errors reject the call that caused them, and other problems are "warning" events';
    this.warn('HOLDFAST_UNKNOWN_EVENT', `${what}; the events are ${NAMES.join(', ')}. ${hint}`, String(name));
  }

  off<K extends HoldfastEventName>(name: K, listener: Listener<K>): void {
    this.emitter.off(name, listener);
  }

  /** `make` is called only if somebody listens, so that events cost nothing otherwise. */
  emit<K extends HoldfastEventName>(name: K, make: () => HoldfastEvents[K]): void {
    const hasListeners = this.emitter.listenerCount(name) > 0;
    if (!hasListeners && !channels[name].hasSubscribers) return;
    const event = Object.freeze(make());
    if (channels[name].hasSubscribers) channels[name].publish(event);
    if (hasListeners) this.deliver(name, event);
  }

  /** Warns once for each pair of `code` and `about`. */
  warn(code: string, message: string, about = ''): void {
    const once = `${code} ${about}`;
    if (this.warned.has(once)) return;
    const isFirst = !this.warned.has(code);
    if (this.warned.size < MAX_WARNED) this.warned.add(once);
    this.warned.add(code);
    // Only the first of each code becomes a process warning: there may be one for each lock name.
    if (isFirst && this.emitter.listenerCount('warning') === 0)
      process.emitWarning(message, { type: 'HoldfastWarning', code });
    this.emit('warning', () => ({ code, message }));
  }

  /** Warns without suppressing repeats, for incidents that can recur. The caller has to limit the rate. */
  warnEachTime(code: string, message: string): void {
    if (this.emitter.listenerCount('warning') === 0)
      process.emitWarning(message, { type: 'HoldfastWarning', code });
    this.emit('warning', () => ({ code, message }));
  }

  /**
   * Limits the warnings with this code to one for each outage. A lease's failure counts as a new outage only
   * if the server has confirmed that lease since the previous warning. Replies about other leases prove
   * nothing, since they may come from another shard. A result of `true` is recorded as a warning.
   */
  isNewOutage(code: string, { confirmedAt }: { readonly confirmedAt: number }): boolean {
    if (confirmedAt < (this.outageWarnedAt.get(code) ?? -Infinity)) return false;
    this.outageWarnedAt.set(code, monotonicClock.now());
    return true;
  }

  /** An error in a listener becomes an uncaught exception, and does not change what happens to a lock. */
  private deliver(name: HoldfastEventName, event: unknown): void {
    for (const listener of this.emitter.listeners(name)) {
      try {
        listener(event);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
