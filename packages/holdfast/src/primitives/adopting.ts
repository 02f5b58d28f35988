/**
 * The target of an adoption. An attempt without a reply may have replaced the detached lease, and then its
 * text works again only after the undo. So an undo is retried in the background until the server confirms it,
 * and a later attempt of this instance repeats it first.
 */
import { Replacing } from '../acquire/take-over.ts';
import { GivenUpError } from '../errors.ts';
import { isRecoverable } from '../failure/classify.ts';
import { StuckRelease } from '../lease/stuck-release.ts';
import type { Session } from '../session/session.ts';
import type {
  AcquireReply,
  AcquireRequest,
  Adoptable,
  CallLimits,
  OnLateGrant,
  ReleaseReply,
  ReplacedLease,
} from '../store/target.ts';

/** For each detached lease, the values of the attempts whose undo the server has not confirmed. */
type Unconfirmed = Map<string, Set<string>>;

const bySession = new WeakMap<Session, Unconfirmed>();

export class Adopting extends Replacing {
  private readonly unconfirmed: Unconfirmed;
  /** The holderId of an attempt that has not been sent, so that there is nothing to undo. */
  private unsent: string | undefined;

  /** @param lastsMs how long the lease can last after a failed attempt */
  constructor(
    private readonly session: Session,
    target: Adoptable,
    from: ReplacedLease,
    private readonly lastsMs: number,
  ) {
    super(target, from);
    this.unconfirmed = bySession.get(session) ?? new Map();
    bySession.set(session, this.unconfirmed);
  }

  override async acquire(
    request: AcquireRequest,
    limits: CallLimits,
    late: OnLateGrant,
  ): Promise<AcquireReply> {
    const earlier = this.unconfirmed.get(this.from.value);
    if (earlier !== undefined) {
      this.unsent = request.holderId;
      for (const value of earlier) await this.undo(value, limits);
      if (limits.isCancelled?.()) throw new GivenUpError(this.target, undefined);
      this.unsent = undefined;
    }
    return await super.acquire(request, limits, late);
  }

  /** Undoes the adoption, so that the text can be used again. */
  override async release(value: string, limits: CallLimits): Promise<ReleaseReply> {
    if (value === this.unsent) return 'lost';
    const values = this.unconfirmed.get(this.from.value) ?? new Set();
    if (values.has(value)) return await this.undo(value, limits);
    this.unconfirmed.set(this.from.value, values.add(value));
    try {
      return await this.undo(value, limits);
    } catch (error) {
      if (isRecoverable(error) && !this.session.closed) this.retryUndo(value);
      else this.forget(value);
      throw error;
    }
  }

  private async undo(value: string, limits: CallLimits): Promise<ReleaseReply> {
    const reply = await this.target.unadopt(this.from, value, limits);
    this.forget(value);
    return reply;
  }

  private retryUndo(value: string): void {
    StuckRelease.start(this.session, {
      send: (limits) => this.undo(value, limits),
      wasValid: false,
      endsAt: this.session.clock.now() + this.lastsMs,
      released: () => {},
      ended: () => this.forget(value),
    });
  }

  private forget(value: string): void {
    const values = this.unconfirmed.get(this.from.value);
    if (values?.delete(value) && values.size === 0) this.unconfirmed.delete(this.from.value);
  }
}
