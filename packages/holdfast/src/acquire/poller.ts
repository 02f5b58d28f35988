/**
 * All waiters of one lock or semaphore in this process, with the timer after which they ask the server if no message has come. Only the first
 * waiter asks: if the lock is free, the server then serves the whole queue, and each ask keeps the queue from expiring.
 */

import type { Acquirable } from '../store/store.ts';
import type { Clock } from '../util/clock.ts';
import { nextPollMs, pollAfterFailureMs } from './poll-delay.ts';
import type { QueuePosition, Waiter } from './waiter.ts';

/** What a poller needs to know about messages from the server. */
export interface Messages {
  /** Whether a message would reach this process. If not, this tries to subscribe again. */
  hears(target: Acquirable): boolean;
  /** The server has answered a waiter that no message would reach. */
  unheard(target: Acquirable): void;
  /** A waiter that could receive messages was in the queue at that time, and is not any more. */
  lostPlace(target: Acquirable, joinedAt: number): void;
  /** A poller that no message reaches asks now. Other such pollers ask with it, so that their commands are sent together. */
  asksUnheard(): void;
}

/** A release may reserve a free lock for a waiter that joined less than half a second ago, for another half second. */
const KEPT_MS = 1_000;

export class Poller {
  private readonly waiters = new Set<Waiter>();
  private timer: NodeJS.Timeout | undefined;
  private dueAt = Number.POSITIVE_INFINITY;
  private round = 0;
  /** True if one of the waiters is not in the queue. */
  private urgent = false;

  constructor(
    private readonly clock: Clock,
    readonly target: Acquirable,
    private readonly messages: Messages,
  ) {}

  get size(): number {
    return this.waiters.size;
  }

  /** Adds a waiter whose first ask was answered. */
  add(waiter: Waiter): void {
    this.waiters.add(waiter);
    if (!waiter.joined || waiter.seen === undefined) void this.ask(waiter);
    else this.stands(waiter, waiter.seen.position);
  }

  remove(waiter: Waiter): void {
    const askedForAll = waiter.inFlight && waiter === this.first;
    this.waiters.delete(waiter);
    if (this.waiters.size === 0) this.stop();
    else if (waiter.grant !== undefined) this.progressed(waiter.grant.leaseMs);
    // It gave up while it was asking, and the answer would have set the next timer.
    else if (askedForAll) this.schedule(0);
  }

  /** Asks for this waiter now, or as soon as its current ask is answered. */
  askAnew(waiter: Waiter): void {
    waiter.invalidate();
    if (!waiter.inFlight) void this.ask(waiter);
  }

  /** For when messages may have been missed, or the queue may have been lost. */
  askAll(): void {
    for (const waiter of this.waiters) this.askAnew(waiter);
  }

  /**
   * Called when messages begin to arrive. Until now, releases have dropped our waiters from the queue, and only the first one has joined again
   * by asking. The second one now finds out whether it was dropped, too; if so, all ask.
   */
  askFront(): void {
    const [, second] = this.waiters;
    for (const waiter of this.waiters)
      if ((waiter === second || this.isInFront(waiter)) && !waiter.inFlight) void this.ask(waiter);
  }

  /** Asks now if the next ask is due within `ms` and no message can reach this process. */
  askIfDue(ms: number): void {
    if (this.dueAt - this.clock.now() <= ms && !this.messages.hears(this.target)) this.askNow();
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.dueAt = Number.POSITIVE_INFINITY;
  }

  get first(): Waiter | undefined {
    return this.waiters.values().next().value;
  }

  private isInFront(waiter: Waiter): boolean {
    return waiter === this.first || waiter.target.goesFirst === true;
  }

  private async ask(waiter: Waiter): Promise<void> {
    const before = waiter.joined ? waiter.seen : undefined;
    const hasPosition = await waiter.poll();
    if (waiter.state === 'settled') return this.served(waiter);
    if (!hasPosition || waiter.seen === undefined) return this.scheduleRetry();
    // It was invalidated in the meantime, and this reply may be older than the reason.
    if (!waiter.joined) return this.ask(waiter);
    const { position } = waiter.seen;
    this.stands(waiter, position);
    // The queue was lost, or a release has skipped it. The other waiters may have been dropped, too.
    if (before !== undefined && position.isNew) this.placeLost(waiter, before.at);
  }

  private stands(waiter: Waiter, position: QueuePosition): void {
    if (waiter === this.first) this.scheduleFrom(position);
    else this.schedule(nextPollMs(position, 0, Math.random()));
  }

  /**
   * The waiter got its lease by asking, not by a message. The queue may have been lost together with those behind it, which would then wait in
   * vain. So the next waiter asks.
   */
  private served({ grant, offer }: Waiter): void {
    const { first } = this;
    if (grant === undefined || first === undefined) return;
    this.round = 0;
    // An offer shows that the queue is intact.
    if (offer !== undefined)
      this.schedule(nextPollMs({ remainingMs: grant.leaseMs, foreign: false, rank: 0 }, 0, 0));
    else if (!first.inFlight) void this.ask(first);
  }

  private placeLost(asked: Waiter, seenAt: number): void {
    // While no message can reach this process, every release by another process passes its waiters over.
    if (!this.messages.hears(this.target)) {
      this.askForNew(asked);
      return;
    }
    this.messages.lostPlace(this.target, seenAt);
    for (const waiter of this.waiters) {
      if (waiter !== asked) this.askAnew(waiter);
    }
  }

  /** The release that passed over the first waiter may have reserved the lock for one that had only begun to wait (see `lua/parts/hand-off.lua`). */
  private askForNew(asked: Waiter): void {
    if (asked !== this.first) return;
    const since = this.clock.now() - KEPT_MS;
    for (const waiter of this.waiters)
      if (waiter !== asked && waiter.startedAt > since && !waiter.inFlight) void this.ask(waiter);
  }

  private scheduleFrom(position: QueuePosition): void {
    const heard = this.messages.hears(this.target);
    if (!heard) this.messages.unheard(this.target);
    const strange = position.foreign || position.remainingMs < 0 || !heard;
    const delay = nextPollMs(position, strange ? this.round++ : 0, Math.random(), heard);
    if (!strange) this.round = 0;
    this.stop();
    this.schedule(delay);
  }

  private scheduleRetry(): void {
    this.urgent = true;
    this.schedule(pollAfterFailureMs(this.round++, Math.random()));
  }

  /** A waiter of this poller has just become the only holder, for that long. Before that time there is nothing to ask. */
  private progressed(leaseMs: number): void {
    if (this.target.shared || this.timer === undefined || this.urgent) return;
    this.round = 0;
    const heard = this.messages.hears(this.target);
    const next = nextPollMs({ remainingMs: leaseMs, foreign: false, rank: 0 }, 0, 0, heard);
    this.dueAt = Math.max(this.dueAt, this.clock.now() + next);
  }

  /** Sets the timer, unless it is due earlier already. */
  private schedule(delay: number): void {
    const dueAt = this.clock.now() + delay;
    if (dueAt >= this.dueAt || this.waiters.size === 0) return;
    clearTimeout(this.timer);
    this.dueAt = dueAt;
    this.timer = setTimeout(this.onTimer, Math.ceil(delay));
  }

  private readonly onTimer = (): void => {
    const early = this.dueAt - this.clock.now();
    if (early > 1) {
      this.timer = setTimeout(this.onTimer, Math.ceil(early));
      return;
    }
    this.askNow();
    if (!this.messages.hears(this.target)) this.messages.asksUnheard();
  };

  private askNow(): void {
    this.stop();
    this.urgent = false;
    for (const waiter of this.waiters) if (this.isInFront(waiter) || !waiter.joined) void this.ask(waiter);
    this.schedule(GUARD_MS);
  }
}

/** Even if an ask neither succeeded nor failed, which its deadline should prevent, the poller asks again after this. */
const GUARD_MS = 10_000;
