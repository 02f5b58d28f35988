/**
 * Keeps a spike from saturating the server. Each caller costs it two scripts, even one that gives up. If
 * callers arrive faster than it can run them, every release waits behind a growing backlog on the connection,
 * and nobody is served. So while callers of this process are giving up in a long queue and replies are
 * slow, only a few first requests for that name are in flight. The other callers wait here, where giving up
 * costs nothing.
 *
 * A caller that joins late gets the ticket of the time at which it called, so the queue stays in FIFO order.
 * Most requests go to the newest caller, which has the most time left. The others go to the oldest, so that a
 * patient caller has joined when its turn comes.
 */
import type { Clock } from '../util/clock.ts';

/** Callers wait here while this many first requests are in flight, and the oldest has taken this long. */
const MAX_IN_FLIGHT = 8;
const SLOW_MS = 50;
const OLDEST_EVERY = 4;
/** A name counts as overloaded for this long after a caller has given up, unless the queue gets short. */
const OVERLOADED_MS = 3_000;

export interface Applicant {
  /** Only a `new` one still wants to join. */
  readonly state: string;
  /** Sends its first request. Resolves with whether it has joined a long queue, and never rejects. */
  join(): Promise<boolean>;
}

export class Admission {
  private gaveUpAt = -Infinity;
  /** When each request was sent; the oldest first. */
  private readonly inFlight = new Map<Applicant, number>();
  private admitted = 0;
  /** The oldest first, from `start` on. Some have given up since. */
  private deferred: Applicant[] = [];
  private start = 0;

  constructor(private readonly clock: Clock) {}

  /** Called when a waiter has left a long queue without a grant. */
  gaveUp(): void {
    this.gaveUpAt = this.clock.now();
  }

  /** Lets it join, now or later. Returns false if it has to wait here first. */
  admit(applicant: Applicant): boolean {
    if (this.isCongested) {
      this.deferred.push(applicant);
      return false;
    }
    this.send(applicant, false);
    return true;
  }

  /** The overload is over: all join, in their order. */
  private open(): void {
    this.gaveUpAt = -Infinity;
    if (this.deferred.length === 0) return;
    const all = this.deferred.slice(this.start);
    this.deferred = [];
    this.start = 0;
    for (const applicant of all) if (applicant.state === 'new') this.send(applicant, true);
  }

  get isOverloaded(): boolean {
    return this.clock.now() - this.gaveUpAt < OVERLOADED_MS;
  }

  private get isCongested(): boolean {
    const [sentAt = Infinity] = this.inFlight.values();
    return this.inFlight.size >= MAX_IN_FLIGHT && this.clock.now() - sentAt > SLOW_MS;
  }

  /** @param isOld whether its place may be near the front, which says nothing about the queue's length */
  private send(applicant: Applicant, isOld: boolean): void {
    this.inFlight.set(applicant, this.clock.now());
    void applicant.join().then((isQueueLong) => {
      this.inFlight.delete(applicant);
      if (!this.isOverloaded || !(isQueueLong || isOld)) this.open();
      else if (!this.isCongested) this.sendNext();
    });
  }

  private sendNext(): void {
    const isOld = ++this.admitted % OLDEST_EVERY === 0;
    let next: Applicant | undefined;
    while (next?.state !== 'new' && this.start < this.deferred.length)
      next = isOld ? this.deferred[this.start++] : this.deferred.pop();
    if (this.start > this.deferred.length / 2) {
      this.deferred = this.deferred.slice(this.start);
      this.start = 0;
    }
    if (next?.state === 'new') this.send(next, isOld);
  }
}
