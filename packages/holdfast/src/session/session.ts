/** What the parts of one Holdfast instance share. */

import { ClosedError, type LeaseLostReason, quote, type Subject } from '../errors.ts';
import type { Events } from '../events.ts';
import type { ForceReleaseOutcome, QueueEntry } from '../protocol/grant.ts';
import type { Acquirable, CallLimits, ReleaseReply, Store, TrackedLimits } from '../store/store.ts';
import type { Clock } from '../util/clock.ts';
import { type Registered, Registry } from '../util/registry.ts';
import type { Follow, HoldEnd, ObservedHold } from './observer.ts';
import { ReconnectWatch } from './reconnect-watch.ts';
import { RenewalScheduler } from './renewal-scheduler.ts';
import { ReplicaAcks } from './replica-acks.ts';
import { Running } from './running.ts';

/** Something that `close()` has to end: a hold, or a release that is being tried again. */
export interface Endable extends Registered {
  end(reason: LeaseLostReason): Promise<void>;
}

/**
 * A lease that several callers of this process use one after the other (`localTurns`). The server knows only the fencing token of the first
 * one.
 */
export interface PassedOn extends Registered, Subject {
  readonly firstToken: number;
  /** The fencing token of the caller that holds it now. */
  readonly fencingToken: number;
  /** When that caller got it, by the monotonic clock. */
  readonly startedAt: number;
  /** Passes it on to no further caller. */
  stop(): void;
}

export interface WaitingHere {
  readonly waitedMs: number;
  /** Of a semaphore. */
  readonly permits: number;
}

export class Session {
  /** All current holds and unanswered releases. `close()` ends them. */
  readonly leases = new Registry<Endable>();
  readonly passedOn = new Registry<PassedOn>();
  readonly renewals: RenewalScheduler;
  readonly replicas: ReplicaAcks;
  readonly reconnects: ReconnectWatch;
  /** Callers of this process that wait for others of it, and are unknown to the server; the first to come first. */
  waitingHere: (subject: Subject) => readonly WaitingHere[] = () => [];
  /** Called when a hold begins. */
  followers: readonly Follow[] = [];
  /** Called when a hold is over. */
  measured: ((hold: ObservedHold, end: HoldEnd) => void) | undefined;
  /** The user's function that groups names. */
  template: ((name: string) => string) | undefined;
  closed = false;
  /** True while `close({ drainMs })` waits for running functions. Then only callers that hold something may acquire more. */
  draining = false;
  readonly running = new Running();
  /** Called when the server has lost a lease of this process, since it may have lost all its data. */
  forgotten: () => void = () => {};
  private readonly background = new Set<Promise<unknown>>();
  private readonly releasing = new Map<string, Promise<unknown>>();

  constructor(
    readonly store: Store,
    readonly clock: Clock,
    readonly clientId: string,
    readonly events: Events,
    readonly commandTimeoutMs: number,
  ) {
    this.renewals = new RenewalScheduler(clock, (tookMs, ttlMs, leases) =>
      events.warn(
        'HOLDFAST_SLOW_RENEWALS',
        `renewing ${leases} leases takes ${Math.round(tookMs)} ms, and they last ${ttlMs} ms: with some more of them, or a slower server, they will be lost; take a longer ttlMs, or fewer leases for each process`,
      ),
    );
    this.replicas = new ReplicaAcks(store, clock, this.renewals, commandTimeoutMs);
    this.reconnects = new ReconnectWatch(store, this.leases, this.renewals);
  }

  /** @param within what the caller holds already; `undefined` for a call that acquires nothing */
  admits(within?: readonly unknown[]): boolean {
    return !this.closed && !(this.draining && within?.length === 0);
  }

  assertOpen(subject?: Subject, within?: readonly unknown[]): void {
    if (!this.admits(within))
      throw new ClosedError('this Holdfast instance is closed; make a new one', subject);
    this.store.assertUsable(subject);
  }

  warnOfKeyCollision({ key, name }: Acquirable): void {
    const what = `the Redis key ${quote(key)} of lock ${quote(name)} is also locked by instances with another prefix`;
    const then = 'they exclude each other, but have two queues and two orders of fencing tokens';
    this.events.warn('HOLDFAST_SHARED_KEY', `${what}: ${then}; use the same prefix and name everywhere`, key);
  }

  /** The deadline of an operation that starts now. */
  limits(): CallLimits {
    return { deadlineAt: this.clock.now() + this.commandTimeoutMs };
  }

  /** Limits that also tell whether the command may have reached the server twice: Holdfast retried it, or the client did after a reconnect. */
  trackResends(deadlineAt: number, unwanted?: () => boolean): TrackedLimits {
    const { drops } = this.store;
    let retried = false;
    const resent = () => {
      retried = true;
    };
    return { deadlineAt, unwanted, resent, wasResent: () => retried || this.store.drops !== drops };
  }

  /**
   * Sends a release, and keeps it in `releasing` until it settles: a waiter of this process must not get the lock before the caller of
   * that release knows that it is done.
   */
  release(
    target: Acquirable,
    value: string,
    entry?: QueueEntry,
    limits: CallLimits = this.limits(),
  ): Promise<ReleaseReply> {
    const reply = target.release(value, limits, entry);
    this.releasing.set(target.key, reply);
    const settled = () => {
      if (this.releasing.get(target.key) === reply) this.releasing.delete(target.key);
    };
    reply.then(settled, settled);
    return reply;
  }

  /**
   * Resolves when the pending release of this target has settled, with or without an error. The caller of the release learns of it before
   * anybody who awaits this, since fewer microtasks lie in between.
   */
  pendingRelease(target: Acquirable): Promise<void> | undefined {
    return this.releasing.get(target.key)?.then(
      () => undefined,
      () => undefined,
    );
  }

  passedOnOf({ kind, name }: Subject): readonly PassedOn[] {
    return this.passedOn.all().filter((one) => one.kind === kind && one.name === name);
  }

  /** Releases somebody else's lease, and emits `forceReleased`. */
  async forceRelease<Token extends number | undefined>(
    target: Subject & { forceRelease(fencingToken: Token, limits: CallLimits): Promise<ReleaseReply> },
    fencingToken: Token,
  ): Promise<ForceReleaseOutcome> {
    this.assertOpen(target);
    const here = this.passedOnOf(target);
    const its = here.find((one) => one.fencingToken === fencingToken)?.firstToken ?? fencingToken;
    const isPast = its === fencingToken && here.some(({ firstToken }) => firstToken === its);
    // Stop passing the lease on before the server is asked; otherwise a further caller would get it, and lose it.
    for (const one of here) if (!isPast && (its ?? one.firstToken) === one.firstToken) one.stop();
    const reply = isPast ? 'lost' : await target.forceRelease(its as Token, this.limits());
    const outcome = reply === 'given' ? 'handedOff' : reply === 'mute' ? 'released' : reply;
    this.events.emit('forceReleased', () => ({ name: target.name, fencingToken, outcome }));
    return outcome;
  }

  /** Gives back what a cancelled acquire may have on the server: its place in the queue, the lease, or both. Never rejects. */
  undo(target: Acquirable, holderId: string, entry?: QueueEntry): Promise<void> {
    return this.inBackground(this.release(target, holderId, entry));
  }

  /** Makes `close()` wait for `work`. Its errors are ignored, since a lease that is not released expires. */
  inBackground(work: Promise<unknown>): Promise<void> {
    const settled = work.then(
      () => undefined,
      () => undefined,
    );
    this.background.add(settled);
    void settled.then(() => this.background.delete(settled));
    return settled;
  }

  /** Resolves when all background work and all releases have settled. */
  async idle(): Promise<void> {
    while (this.background.size + this.releasing.size > 0)
      await Promise.allSettled([...this.background, ...this.releasing.values()]);
  }
}
