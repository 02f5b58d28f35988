/**
 * One lease on the server that callers of this process use one after the other. Each caller that was waiting when the lease was granted has one turn. Every turn is
 * a hold of its own, and this class is what it holds. The server knows only the first turn.
 *
 * Tokens: during the first turn, the server reserves a range of fencing tokens for this lease. So the next holder in any process has a higher token, even if this
 * process crashes. The second turn often need not wait for that reservation: a lease from the queue has the time of its grant, in µs, as its token. While the
 * fence is marked `queued`, the next grant is made by a script, with the time of that moment as its token. So a turn may use any token below the present time.
 */
import { setImmediate } from 'node:timers';
import { isWaiting } from '../../deadlock/notes.ts';
import type { Granted, QueueEntry, RenewReply, Turn } from '../../protocol/grant.ts';
import type { PassedOn, Session } from '../../session/session.ts';
import type { Acquirable, CallLimits, Guarding, ReleaseReply } from '../../store/store.ts';
import type { Waiter } from '../waiter.ts';
import type { Line } from './queue.ts';

export const MAX_TURNS = 64;

/** How long the lease on the server lasts, by its last renewal. */
type Lasts = Pick<Granted, 'startedAt' | 'leaseMs'>;

export class Round implements Acquirable, PassedOn {
  readonly kind: Acquirable['kind'];
  readonly shared: boolean;
  readonly name: string;
  readonly key: string;
  readonly permits?: number;
  readonly firstToken: number;
  place = -1;
  private readonly value: string;
  private readonly begunAt: number;
  private lasts: Lasts;
  private turn: Turn;
  private turns = 1;
  private isHeld = true;
  /** The first token of the reserved range. */
  private kept: Promise<number | undefined> | undefined;
  /** The token of the second turn; later turns count on from it. */
  private range: number | undefined;
  private guarded = 0;

  /** @param ttlMs how long a renewal extends the lease */
  constructor(
    private readonly session: Session,
    private readonly target: Acquirable,
    private readonly line: Line,
    private readonly granted: Granted,
    private readonly ttlMs: number,
  ) {
    this.kind = target.kind;
    this.shared = target.shared;
    this.name = target.name;
    this.key = target.key;
    if (target.permits !== undefined) this.permits = target.permits;
    this.value = `${granted.holderId}:${granted.fencingToken}`;
    this.firstToken = granted.fencingToken;
    this.begunAt = session.clock.now();
    this.lasts = granted;
    this.turn = granted;
  }

  get channel(): string {
    return this.target.channel;
  }

  get fencingToken(): number {
    return this.turn.fencingToken;
  }

  get startedAt(): number {
    return this.turn.startedAt;
  }

  acquire: Acquirable['acquire'] = (request, limits, late) => this.target.acquire(request, limits, late);

  /** Called when the first hold has begun. Reserves the tokens of the further turns; a ttl of 1 ms leaves the expiry as it is. */
  begun(): void {
    if (this.next === undefined) return;
    this.kept = this.target.reserve?.(this.value, 1, MAX_TURNS - 1, this.session.limits()).then(
      (first) => (typeof first === 'number' ? first : undefined),
      () => undefined,
    );
  }

  async renew(value: string, ttlMs: number, limits: CallLimits, shortens?: boolean): Promise<RenewReply> {
    const startedAt = this.session.clock.now();
    // The next caller must not inherit another expiry than it has asked for.
    if (shortens || ttlMs > this.ttlMs) this.stop();
    const reply = await this.target.renew(value, ttlMs, limits, shortens);
    if (reply !== 'renewed') this.stop();
    else if (ttlMs === this.ttlMs) this.lasts = { startedAt, leaseMs: ttlMs };
    return reply;
  }

  /** Passes the lease to the next caller of this process. The last turn releases it on the server. */
  release(value: string, limits: CallLimits, entry?: QueueEntry, takenMs?: number): Promise<ReleaseReply> {
    const wasHeld = this.isHeld;
    this.isHeld = false;
    if (wasHeld && this.next !== undefined) {
      void this.session.inBackground(this.pass());
      return Promise.resolve('given');
    }
    const released = this.target.release(value, limits, entry, takenMs);
    // The next caller of this process then waits behind the other processes.
    if (wasHeld) this.over();
    return released;
  }

  /** Called when a hold ends without a release, because it was lost or given to another process. */
  ended(): void {
    if (!this.isHeld) return;
    this.isHeld = false;
    this.over();
  }

  stop(): void {
    this.turns = MAX_TURNS;
  }

  /** The guarded calls of all turns are numbered together, since the server sees one lease. */
  get guard(): Acquirable['guard'] {
    const guard = this.target.guard?.bind(this.target);
    return (
      guard && ((guarding: Guarding, ...rest) => guard({ ...guarding, number: ++this.guarded }, ...rest))
    );
  }

  private get isFresh(): boolean {
    return this.session.clock.now() - this.lasts.startedAt <= this.ttlMs / 10;
  }

  /** The caller that has the next turn, if there is one. */
  private get next(): Waiter | undefined {
    const { first } = this.line;
    if (first === undefined || first.startedAt > this.begunAt || this.turns >= MAX_TURNS) return undefined;
    const fits = first.request.ttlMs === this.ttlMs;
    // The server has a note of what this holder waits for, which would be wrong for the next one.
    return fits && !isWaiting(this.granted.holderId, this.name) ? first : undefined;
  }

  private async pass(): Promise<void> {
    const kept = this.isBehindTheClock ? this.firstToken + 1 : await this.kept;
    await new Promise<void>((resolve) => setImmediate(resolve));
    if (!this.isFresh)
      await this.renew(this.value, this.ttlMs, this.session.limits()).catch(() => this.stop());
    const { next } = this;
    if (next === undefined || !this.isFresh || kept === undefined) {
      void this.session.undo(this.target, this.value);
      this.over();
      return;
    }
    // All turns use one range. If the reservation was sent twice, the answer is about the second one.
    this.range ??= kept;
    this.turn = { fencingToken: this.range + this.turns - 1, startedAt: this.session.clock.now() };
    this.turns++;
    this.isHeld = true;
    if (this.place < 0) this.session.passedOn.add(this);
    next.take({ ...this.granted, ...this.lasts, handedOff: true, turn: this.turn }, this);
  }

  /** True if the token of the next turn is below the server's time, and so below all tokens that are granted later. */
  private get isBehindTheClock(): boolean {
    // For a semaphore, others may have got these tokens in the meantime.
    const isTime = this.granted.isTime === true && !this.shared;
    return isTime && (this.session.clock.now() - this.begunAt) * 999 > this.turns;
  }

  private over(): void {
    this.session.passedOn.delete(this);
    this.line.ended();
  }
}
