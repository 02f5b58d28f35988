/**
 * All acquires of this process that may have to wait. A grant comes as a message with the waiter's own holderId; any other message is ignored. No
 * wait depends on messages, because a timer for each name asks the server as well (`Poller`).
 */

import { ClosedError, rangeError, ServerRefusedError, withoutSecrets } from '../errors.ts';
import { classify } from '../failure.ts';
import type { Granted } from '../protocol/grant.ts';
import { type GrantMessage, type Message, parseMessage } from '../protocol/wire-format.ts';
import type { Session } from '../session/session.ts';
import type { Acquirable } from '../store/store.ts';
import { LocalTurns } from './cohort/queue.ts';
import { Poller } from './poller.ts';
import { ServerClocks } from './server-clocks.ts';
import { SubscriberConnection } from './subscriber-connection.ts';
import { Waiter, type WaitRequest, type Waits } from './waiter.ts';

/** A grant may arrive after its wait has ended, or because of an old entry in the queue. For this long after a wait, such a grant is given back. */
const REMEMBER_MS = 60_000;
const MAX_REMEMBERED = 10_000;
/** A program with more waits than this at once has a fault. */
const MAX_WAITERS = 100_000;
const TOO_MANY = `more than ${MAX_WAITERS} waits at once in one process; bound them, or use tryAcquire`;
/** A lock that somebody waited for this recently is probably taken again. */
const RECENT_MS = 1_000;
/** Groups that no message reaches ask together if they are due within so many ms of each other. */
const TOGETHER_MS = 50;
/** Messages may be missing for this long without a warning, because making a connection takes time, and so does a reconnect. */
const UNHEARD_MS = 1_500;
/** The same if no failure is known. */
const SILENT_MS = 3_000;

export class Waiters implements Waits {
  readonly clocks = new ServerClocks();
  readonly turns = new LocalTurns((waiter) => this.poller(waiter.request.target).add(waiter));
  /** The waiters, by holderId. */
  private readonly waiters = new Map<string, Waiter>();
  /** How many acquires are under way, including those whose first ask is not answered yet. */
  private entered = 0;
  /** Messages that arrived before the answer to the waiter's first ask, by holderId; the oldest first. */
  private readonly early = new Map<string, Message>();
  private readonly pollers = new Map<string, Poller>();
  private readonly connection: SubscriberConnection;
  /** When a wait for each key last ended; the oldest first. */
  private readonly lastWaits = new Map<string, number>();
  /** Acquires that have ended, by holderId; the oldest first. */
  private readonly past = new Map<string, PastWait>();
  /** Why messages did not arrive, the last time that happened. */
  private unheardReason: unknown;

  constructor(private readonly session: Session) {
    session.waitingHere = (subject) =>
      this.turns
        .waitersOf(subject)
        .map(({ waitedMs, request }) => ({ waitedMs, permits: request.target.permits ?? 1 }));
    this.connection = new SubscriberConnection(session, {
      message: (text) => this.hear(text),
      next: (key) => this.pollers.get(key)?.next,
      heard: (channel) => {
        this.unheardReason = undefined;
        for (const poller of this.pollersOn(channel)) poller.askFront();
      },
      missed: (channel) => {
        for (const poller of this.pollersOn(channel)) poller.askAll();
      },
      unheard: (reason) => this.unheard(reason),
    });
  }

  /** Whether another caller of this process waits for the same lock, or did a moment ago. */
  expectsWaiting({ key }: Acquirable): boolean {
    const lastWait = this.lastWaits.get(key);
    return (
      this.pollers.has(key) || (lastWait !== undefined && this.session.clock.now() - lastWait < RECENT_MS)
    );
  }

  /** Begins an acquire that may have to wait. */
  enter(request: WaitRequest): Waiter {
    if (this.entered >= MAX_WAITERS) throw rangeError(TOO_MANY);
    this.entered++;
    return new Waiter(this.session, request, this);
  }

  /** Waits for the grant, after the first ask has found others in the way. Rejects with the error that ended the wait. */
  wait(waiter: Waiter, signals: readonly (AbortSignal | undefined)[]): Promise<Granted> {
    const { holderId, request } = waiter;
    this.connection.entered();
    this.waiters.set(holderId, waiter);
    // A release may have been unable to tell it.
    if (waiter.begunUnheard && this.isHeard(request.target.channel)) waiter.doubt();
    const granted = waiter.wait(signals);
    // `close()` was called in the meantime, and has ended only the waits that it found.
    if (!waiter.isAdmitted) this.end(waiter);
    if (!waiter.settled && !request.line?.keeps(waiter)) this.poller(request.target).add(waiter);
    const early = this.early.get(holderId);
    if (early !== undefined) this.tell(waiter, early);
    return granted;
  }

  /** Ends the waits that `which` selects; all by default. */
  evacuate(which: (request: WaitRequest) => boolean = () => true): void {
    for (const waiter of [...this.waiters.values()]) if (which(waiter.request)) this.end(waiter);
  }

  async close(): Promise<void> {
    await this.connection.close();
    for (const notes of [this.past, this.lastWaits, this.early]) notes.clear();
  }

  private end(waiter: Waiter): void {
    const { target } = waiter.request;
    waiter.giveUp(new ClosedError('this Holdfast instance was closed during the wait', target));
  }

  private poller(target: Acquirable): Poller {
    const known = this.pollers.get(target.key);
    if (known !== undefined) return known;
    const poller = new Poller(this.session.clock, target, {
      hears: (its) => this.hears(its),
      unheard: (its) => this.askedUnheard(its),
      lostPlace: (its, joinedAt) => this.connection.refresh(its, joinedAt),
      asksUnheard: () => {
        for (const one of this.pollers.values()) one.askIfDue(TOGETHER_MS);
      },
    });
    this.pollers.set(target.key, poller);
    return poller;
  }

  isHeard(channel: string): boolean {
    return this.connection.hears(channel);
  }

  private hears(target: Acquirable): boolean {
    this.connection.listen(target);
    return this.connection.hears(target.channel);
  }

  /** Called when the server has answered a waiter that no message would reach. Warns if that lasts. */
  private askedUnheard({ channel }: Acquirable): void {
    const timeoutMs = this.unheardReason === undefined ? SILENT_MS : UNHEARD_MS;
    if (this.connection.silentMs(channel) > timeoutMs) this.warn();
  }

  private unheard(reason: unknown): void {
    this.unheardReason = reason;
    if (isPermissionMissing(reason)) this.warn();
  }

  private warn(): void {
    const { events } = this.session;
    if (isPermissionMissing(this.unheardReason)) events.warn('HOLDFAST_POLLING', POLLING);
    else events.warn('HOLDFAST_NO_MESSAGES', noMessages(this.unheardReason));
  }

  private hear(text: string): void {
    const message = parseMessage(text);
    if (message === undefined) return;
    const { holderId } = message.kind === 'grant' ? message.grant : message;
    const waiter = this.waiters.get(holderId);
    const past = this.past.get(holderId);
    if (waiter !== undefined) this.tell(waiter, message);
    else if (past !== undefined && message.kind === 'grant') this.giveBack(past, message.grant);
    // The waiter's first answer is still under way. A grant is kept for it rather than the advice to ask again.
    else if (past === undefined && (message.kind === 'grant' || !this.early.has(holderId)))
      remember(this.early, holderId, message);
  }

  private tell(waiter: Waiter, message: Message): void {
    this.early.delete(waiter.holderId);
    if (message.kind === 'grant') waiter.hear(message.grant);
    else this.askAgain(waiter);
  }

  askAgain(waiter: Waiter): void {
    this.pollers.get(waiter.request.target.key)?.askAnew(waiter);
  }

  /** Gives back a grant whose wait is over, unless it is the grant that ended the wait. */
  private giveBack({ target, token }: PastWait, { holderId, fencingToken }: GrantMessage): void {
    if (token !== fencingToken) void this.session.undo(target, `${holderId}:${fencingToken}`);
  }

  private pollersOn(channel: string): Poller[] {
    return [...this.pollers.values()].filter(({ target }) => target.channel === channel);
  }

  left(waiter: Waiter): void {
    this.entered--;
    waiter.request.line?.left(waiter);
    // An acquire that got its lease at once has left nothing behind.
    if (!waiter.waits && waiter.acceptedToken !== undefined) return;
    if (waiter.hasAsked) this.remember(waiter);
    if (!waiter.waits) return;
    this.waiters.delete(waiter.holderId);
    this.connection.left();
    const { key } = waiter.request.target;
    const poller = this.pollers.get(key);
    poller?.remove(waiter);
    if (poller?.size === 0) this.pollers.delete(key);
    this.noteWait(key);
  }

  private noteWait(key: string): void {
    this.lastWaits.delete(key);
    remember(this.lastWaits, key, this.session.clock.now());
  }

  private remember({ holderId, request, acceptedToken }: Waiter): void {
    const now = this.session.clock.now();
    this.past.set(holderId, { target: request.target, token: acceptedToken, until: now + REMEMBER_MS });
    for (const [oldest, { until }] of this.past) {
      if (until > now && this.past.size <= MAX_REMEMBERED) break;
      this.past.delete(oldest);
    }
  }
}

/** Adds a note, and removes the oldest one if there are too many. */
function remember<T>(notes: Map<string, T>, key: string, value: T): void {
  notes.set(key, value);
  if (notes.size <= MAX_REMEMBERED) return;
  for (const oldest of notes.keys()) {
    notes.delete(oldest);
    break;
  }
}

interface PastWait {
  readonly target: Acquirable;
  /** The token of the lease that ended the wait. */
  readonly token: number | undefined;
  readonly until: number;
}

const POLLING =
  'the user of this connection may not subscribe or publish, so waiting for a lock polls, and is neither fair nor cheap; grant +subscribe, +ssubscribe, +publish, +spublish and the channel pattern';

function isPermissionMissing(reason: unknown): boolean {
  return reason instanceof ServerRefusedError
    ? reason.reply === 'NOPERM'
    : classify(reason).word === 'NOPERM';
}

function noMessages(reason: unknown): string {
  const why = reason instanceof Error ? withoutSecrets(reason.message) : 'no answer on a connection for them';
  return `releases cannot tell this process that it is next (${why}), so its waiters ask the server a few times a second, and are not served in order; Holdfast needs one more connection while it waits, and a server that allows PUBSUB NUMSUB and PUBLISH in scripts`;
}
