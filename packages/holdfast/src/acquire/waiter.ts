/**
 * One acquire, from its first question to the server until it has a lease or ends without one. It asks as often as necessary. Between two asks, a
 * message may tell it that a release has made it the holder. It settles exactly once: by a grant, by its deadline, by a signal, by `close()`, or by
 * a failure that waiting cannot cure. If the server grants it anything else, that is given back.
 */

import { AcquireTimeoutError, ServerRefusedError } from '../errors.ts';
import { failureOfAll, isTransient } from '../failure.ts';
import type { Granted, QueueEntry } from '../protocol/grant.ts';
import { handedOffAt, validUntil } from '../protocol/validity.ts';
import type { GrantMessage } from '../protocol/wire-format.ts';
import type { Session } from '../session/session.ts';
import {
  type Acquirable,
  type AcquireReply,
  type AcquireRequest,
  type CallLimits,
  type GrantedReply,
  isGrant,
} from '../store/store.ts';
import { onAbort, unlessAborted } from '../util/abort.ts';
import { afterPendingIo } from '../util/deadline.ts';
import type { Line } from './cohort/queue.ts';
import type { Round } from './cohort/shared-lease.ts';
import { Obstacles } from './obstacles.ts';
import type { ServerClocks } from './server-clocks.ts';

/** A healthy server's answer may take this long. An acquire settles no later than its `waitMs` and this. */
export const ANSWER_GRACE_MS = 50;
/** A caller that gives up waits for at most this long until the server has confirmed that nothing is left behind. */
const UNDO_GRACE_MS = 50;
/** A grant whose message is older than this fraction of the ttl is confirmed like an offer. */
const MAX_GRANT_AGE = 0.1;
const MAX_TIMER_MS = 2 ** 31 - 1;
/** No lease has this token. So a release with it only takes the waiter out of the queue, and leaves its lease alone. */
const NO_TOKEN = 0;

export interface WaitRequest {
  readonly target: Acquirable;
  readonly holderId: string;
  readonly ttlMs: number;
  /** How long the acquire may take. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** The leases that the caller holds already. */
  readonly within: readonly unknown[];
  /** A release of this process may pass the lock to this waiter (`NextHere`). */
  readonly passesOn: boolean;
  /** The callers of this process that take turns with one lease, if this one is among them (`localTurns`). */
  readonly line?: Line | undefined;
}

/** What a waiter needs from the waiting room. */
export interface Waits {
  readonly clocks: ServerClocks;
  /** Whether a message on that channel would reach this process now. */
  isHeard(channel: string): boolean;
  /** Sends another request for this waiter, as soon as none is in flight. */
  askAgain(waiter: Waiter): void;
  left(waiter: Waiter): void;
}

/** The answer to an ask that did not get the lock: where the waiter stands in the queue. */
export type QueuePosition = Exclude<AcquireReply, { status: 'granted' | 'yours' | 'busy' }>;

/** Shared by all waiters, since most of them never wait. */
const nothing = (): void => {};

export class Waiter {
  readonly holderId: string;
  readonly startedAt: number;
  /** True if no message could reach this process when the acquire began. */
  readonly begunUnheard: boolean;
  /** True if the waiter is in the server's queue, as far as we know. */
  joined = false;
  settled = false;
  /** True if the server may know this waiter. */
  hasAsked = false;
  /** Set if it got a turn with a lease of this process. */
  round: Round | undefined;
  asking = false;
  /** True after its first ask was answered and others were in the way. */
  waits = false;
  /** Set if it settled with a lease: how long that lasts without a renewal. */
  leaseMs: number | undefined;
  /** The token of the lease that it settled with. */
  acceptedToken: number | undefined;
  /** The answer to the last ask. */
  position: QueuePosition | undefined;
  /** When the last ask was sent that told its place in the queue. */
  seenAt: number;
  private readonly deadlineAt: number;
  /** True while a grant waits until a release of this process has settled. Another ask would replace that grant at the nodes of a quorum. */
  private granting = false;
  private doubts = 0;
  /** The offer that the next request confirms. */
  private offer: Granted | undefined;
  private ticket: string | undefined;
  private keyCollisions = 0;
  private met: Obstacles | undefined;
  /** Accepts a grant that came before the wait began. */
  private early: (() => void) | undefined;
  private forget: (() => void)[] | undefined;
  private timer: NodeJS.Timeout | undefined;
  private resolve: (grant: Granted) => void = nothing;
  private reject: (error: unknown) => void = nothing;

  constructor(
    private readonly session: Session,
    readonly request: WaitRequest,
    private readonly waiters?: Waits,
  ) {
    this.holderId = request.holderId;
    this.startedAt = session.clock.now();
    this.seenAt = this.startedAt;
    this.deadlineAt = this.startedAt + request.timeoutMs;
    this.begunUnheard = waiters?.isHeard(request.target.channel) !== true;
  }

  /** False if the instance is closed, or is closing and this acquire does not belong to work that still runs. */
  get isAdmitted(): boolean {
    return this.session.admits(this.request.within);
  }

  get waitedMs(): number {
    return this.session.clock.now() - this.startedAt;
  }

  /** An answer may take until then, even if the wait is shorter. */
  private get answerBy(): number {
    return this.startedAt + Math.min(ANSWER_GRACE_MS, this.session.commandTimeoutMs);
  }

  /** Its entry in the server's queue. */
  get entry(): QueueEntry {
    const { target, ttlMs } = this.request;
    return { holderId: this.holderId, leaseMs: ttlMs, channel: target.channel, unheard: this.begunUnheard };
  }

  /**
   * Asks for the first time. Resolves with the grant, or with `undefined` if others are in the way.
   * @param joins whether it joins the queue in that case
   * @param contended whether other callers of this process wait for the same lock
   */
  async begin(joins: boolean, contended: boolean): Promise<Granted | undefined> {
    const { session, startedAt } = this;
    const { target, ttlMs, signal, within } = this.request;
    const entry = joins ? this.entry : undefined;
    this.hasAsked = true;
    if (contended) this.isRefused();
    const ask = { holderId: this.holderId, ttlMs, entry, contended };
    const asked = this.send(ask, startedAt, Math.max(this.deadlineAt, this.answerBy));
    try {
      const reply = await (signal === undefined ? asked : unlessAborted(signal, () => asked));
      if (isGrant(reply)) return this.begun(reply, entry, contended);
      this.answered(reply, startedAt);
      if (this.doubts > 0) this.joined = false;
      return undefined;
    } catch (error) {
      // There is time to ask again. Over a quorum, the message of a grant can end an ask, too.
      if (joins && isTransient(error) && !this.isOver(signal)) return this.failed(error);
      this.settle();
      // It may be unknown whether it got the lease. So the lease is given back now, and again if the answer still comes.
      void this.giveBack(undefined, entry);
      void session.inBackground(asked.then((reply) => this.notWanted(reply)));
      if (signal?.aborted !== true) session.assertOpen(target, within);
      if (signal?.aborted === true) throw error;
      throw isTransient(error) && this.isHeld()
        ? this.timedOut()
        : failureOfAll(error, target, this.waitedMs);
    }
  }

  private isOver(signal: AbortSignal | undefined): boolean {
    return signal?.aborted === true || !this.isAdmitted || this.session.clock.now() >= this.deadlineAt;
  }

  private get obstacles(): Obstacles {
    this.met ??= new Obstacles();
    return this.met;
  }

  private isRefused(): void {
    this.obstacles.othersHoldIt(this.session.clock.now());
  }

  /** Whether the server has said so recently enough, within the time that a command may take. */
  private isHeld(): boolean {
    return this.met?.isHeld(this.session.clock.now(), this.session.commandTimeoutMs) === true;
  }

  /** Waits for the grant, after the first ask did not get it. */
  wait(signals: readonly (AbortSignal | undefined)[]): Promise<Granted> {
    this.waits = true;
    return new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
      const delay = Math.min(MAX_TIMER_MS, Math.max(0, this.deadlineAt - this.session.clock.now()));
      this.timer = setTimeout(afterPendingIo, delay, () => this.onTimeout());
      this.forget = signals.map((signal) => onAbort(signal, () => this.giveUp(signal?.reason)));
      this.early?.();
    });
  }

  /**
   * Asks again. It keeps its place in the queue, or joins anew. One round trip.
   * @returns its place in the queue; `undefined` if it has settled or is about to, was asking already, or got no answer
   */
  async ask(): Promise<QueuePosition | undefined> {
    if (this.asking || this.granting || this.settled) return undefined;
    this.asking = true;
    this.hasAsked = true;
    const askedAt = this.session.clock.now();
    const { doubts, holderId, entry, ticket, offer } = this;
    const { ttlMs } = this.request;
    try {
      const ask = { holderId, ttlMs, entry, ticket, offer, contended: true };
      const until = Math.max(this.deadlineAt, this.answerBy);
      const reply = await this.send(ask, askedAt, Math.min(until, askedAt + this.session.commandTimeoutMs));
      const position = this.answered(reply, askedAt);
      this.joined = position !== undefined && doubts === this.doubts;
      if (this.joined) this.offer = undefined;
      return position;
    } catch (error) {
      return this.failed(error);
    } finally {
      this.asking = false;
    }
  }

  /** It has not asked the server yet. It will take the place in the queue that the other waiter leaves. */
  follow(other: Waiter | undefined): void {
    this.ticket = other?.ticket;
    this.isRefused();
  }

  /** Gives it the next turn with a lease of this process. */
  take(grant: Granted, round: Round): void {
    this.round = round;
    this.acceptedToken = grant.fencingToken;
    this.settle();
    this.resolve(grant);
  }

  /** Notes that it may have lost its place in the queue. An ask that is under way may have been answered before, so its answer does not count. */
  doubt(): void {
    this.joined = false;
    this.doubts++;
  }

  /** Handles a grant or an offer that came as a message. */
  hear(grant: GrantMessage): void {
    const now = this.session.clock.now();
    const { target } = this.request;
    const pair = this.waiters?.clocks.of(target.channel);
    const startedAt = handedOffAt(pair, grant.startedUs, now, this.startedAt);
    const leaseMs = this.usableMs(grant);
    const { holderId, fencingToken, slots } = grant;
    const isTime = fencingToken === grant.startedUs;
    const entry = this.mayStand;
    const granted = { holderId, fencingToken, isTime, leaseMs, startedAt, handedOff: true, slots, entry };
    if (this.needsConfirmation(granted, now)) this.confirm(granted);
    else this.grant(granted);
  }

  /** A reply never needs confirmation, so a slow link costs one round trip at most. */
  private needsConfirmation({ startedAt, leaseMs }: Granted, now: number): boolean {
    const { target, ttlMs } = this.request;
    // WAIT only covers what our own connection has written.
    if (this.session.store.minReplicas > 0) return true;
    // An upgrade lasts as long as its lease.
    return target.goesFirst !== true && (leaseMs < ttlMs || now - startedAt > ttlMs * MAX_GRANT_AGE);
  }

  /** Requests the lease again. That extends it to the full ttl or, if it has expired, puts the waiter back at its place in the queue. */
  private confirm(offer: Granted): void {
    if (this.granting) return;
    this.offer = offer;
    this.waiters?.askAgain(this);
  }

  get wasOffered(): boolean {
    return this.offer !== undefined;
  }

  /** The server's lease may include a cooldown or a minimum hold time. */
  private usableMs({ leaseMs }: { readonly leaseMs: number }): number {
    const { target, ttlMs } = this.request;
    return Math.min(leaseMs - (target.cooldownMs ?? 0), ttlMs);
  }

  /** Ends the wait with an error, after taking back what it may have got. */
  giveUp(error: unknown): void {
    if (this.settled) return;
    this.settle();
    if (!this.hasAsked) {
      this.reject(error);
      return;
    }
    const grace = setTimeout(() => this.reject(error), UNDO_GRACE_MS);
    void this.giveBack(undefined, this.entry).then(() => {
      clearTimeout(grace);
      this.reject(error);
    });
  }

  /** Its entry, if the queue of some server may still contain it after the grant. */
  private get mayStand(): QueueEntry | undefined {
    return this.request.target.manyQueues ? this.entry : undefined;
  }

  /**
   * Gives back the lease with that token, or without a token any lease that it may have got.
   * @param entry its entry, if it leaves the queue too
   */
  private giveBack(token: number | undefined, entry?: QueueEntry): Promise<void> {
    const { holderId } = this;
    const value = token === undefined ? holderId : `${holderId}:${token}`;
    return this.session.undo(this.request.target, value, entry);
  }

  private send(ask: AcquireRequest, askedAt: number, deadlineAt: number): Promise<AcquireReply> {
    const limits: CallLimits = {
      deadlineAt,
      unwanted: () => this.settled || this.request.signal?.aborted === true || !this.isAdmitted,
      refused: () => this.isRefused(),
    };
    const late = (grant: GrantedReply) => void this.answered(grant, askedAt);
    return this.request.target.acquire(ask, limits, late);
  }

  /** The first ask got the lock. If other callers of this process wait, a release of this process that is under way has to settle first. */
  private begun(reply: GrantedReply, entry: QueueEntry | undefined, contended: boolean): Granted | undefined {
    const grant = this.granted(reply, this.startedAt, entry && this.mayStand);
    const afterRelease = contended && this.session.pendingRelease(this.request.target) !== undefined;
    if (afterRelease) {
      this.early = () => this.grant(grant);
      return undefined;
    }
    if (this.isTooLate(grant)) {
      // A caller that waits requests it again, which extends it.
      if (this.waiters === undefined) void this.giveBack(grant.fencingToken);
      return undefined;
    }
    this.acceptedToken = grant.fencingToken;
    this.settle();
    return grant;
  }

  private granted(reply: GrantedReply, askedAt: number, entry: QueueEntry | undefined): Granted {
    const { status, fencingToken, slots, startedAt = askedAt } = reply;
    const leaseMs = this.usableMs(reply);
    const handedOff = status === 'yours' || this.wasOffered;
    return { holderId: this.holderId, fencingToken, leaseMs, startedAt, handedOff, slots, entry };
  }

  private answered(reply: AcquireReply, askedAt: number): QueuePosition | undefined {
    if (this.settled) {
      this.notWanted(reply);
      return undefined;
    }
    // Usually a release hands the lock over. If it was free, the holder has died or the key was deleted.
    if (reply.status === 'granted' && this.ticket !== undefined && !this.wasOffered) this.session.forgotten();
    if (isGrant(reply)) {
      this.met?.overcome();
      this.grant(this.granted(reply, askedAt, this.mayStand));
      return undefined;
    }
    this.isRefused();
    if (reply.status === 'busy') return undefined;
    this.seenAt = askedAt;
    const { serverUs } = reply;
    const { drops } = this.session.store;
    this.waiters?.clocks.learn(this.request.target.channel, { ours: askedAt, serverUs, drops });
    this.ticket = reply.ticket;
    // Once may be chance, because the two commands that take a free lock are not one step.
    if (reply.keyCollision && ++this.keyCollisions === 2)
      this.session.warnOfKeyCollision(this.request.target);
    this.position = reply;
    this.joined = true;
    if (this.waits && this.session.clock.now() >= this.deadlineAt) this.onTimeout();
    return reply;
  }

  /**
   * Handles an answer that came after the end of the wait. Nobody wants its grant, unless that is the one that ended the wait. And if it says that
   * the waiter has joined the queue, the waiter leaves it again.
   */
  private notWanted(reply: AcquireReply): void {
    if (isGrant(reply) && reply.fencingToken !== this.acceptedToken) void this.giveBack(reply.fencingToken);
    if (reply.status === 'queued' && reply.isNew && !this.request.target.manyQueues)
      void this.giveBack(NO_TOKEN, this.entry);
  }

  private failed(error: unknown): undefined {
    this.obstacles.failed(error, this.session.clock.now());
    if (!isTransient(error) && !this.canBeServed(error)) this.giveUp(error);
    return undefined;
  }

  /** A server that is out of memory refuses the ask, but its releases still serve the queue. */
  private canBeServed(error: unknown): boolean {
    return error instanceof ServerRefusedError && error.reply === 'OOM' && this.ticket !== undefined;
  }

  private grant(grant: Granted): void {
    const pending = this.session.pendingRelease(this.request.target);
    if (pending === undefined) this.accept(grant);
    else void this.acceptAfter(pending, grant);
  }

  private async acceptAfter(release: Promise<void>, grant: Granted): Promise<void> {
    this.granting = true;
    await release;
    this.granting = false;
    this.accept(grant);
  }

  private accept(grant: Granted): void {
    if (this.settled) return;
    if (this.isTooLate(grant)) {
      this.confirm(grant);
      return;
    }
    this.acceptedToken = grant.fencingToken;
    this.leaseMs = grant.leaseMs;
    this.settle();
    this.resolve(grant);
  }

  /** True if the grant arrived after its lease had ended. */
  private isTooLate({ startedAt, leaseMs }: Granted): boolean {
    return validUntil(startedAt, leaseMs) <= this.session.clock.now();
  }

  private settle(): void {
    this.settled = true;
    clearTimeout(this.timer);
    for (const forget of this.forget ?? []) forget();
    this.waiters?.left(this);
  }

  private onTimeout(): void {
    if (!this.settled) this.giveUp(this.timeoutError());
  }

  private timeoutError(): unknown {
    const { target, line } = this.request;
    const now = this.session.clock.now();
    if (this.hasAsked) return this.obstacles.timeoutError(target, now, this.waitedMs);
    // It never asked the server. The waiter that asks for all knows whether the server answers.
    return line?.asker?.obstacles.timeoutError(target, now, this.waitedMs, true) ?? this.timedOut();
  }

  timedOut(): AcquireTimeoutError {
    return new AcquireTimeoutError(this.request.target, this.waitedMs);
  }
}
