/**
 * A `Request` while it waits at its server's `Gate`. It tells the gate how much time it has left, and
 * waits to be admitted. If its time runs out first, it fails at the same moment and with the same error as
 * if it had been sent. `pass-gate.ts` decides which requests are gated.
 */
import { AcquireTimeoutError } from '../../errors.ts';
import { patienceClass } from '../../protocol/holder-id.ts';
import { isSilent } from '../../store/last-reply.ts';
import { afterPendingIo, REPLY_GRACE_MS } from '../../util/deadline.ts';
import { SilenceTimer } from '../../util/silence-timer.ts';
import type { Outage } from '../outage.ts';
import type { Request } from '../request.ts';
import type { Waiters } from '../waiters.ts';
import type { Gate } from './gate.ts';
import type { GatedCaller } from './gated-callers.ts';
import { endsSoon, maxDelayMs, PATIENT_MS } from './spare-time.ts';

export class GatedRequest implements GatedCaller {
  readonly names: readonly string[];
  private readonly outcome = Promise.withResolvers<void>();
  readonly admission = this.outcome.promise;
  /** The end of the request's wait or of its `maxOutageMs`, whichever comes first. */
  private readonly deadlineAt: number;
  /** Enforces `deadlineAt` until `end()`. It also keeps the process alive, as a request in flight would. */
  private readonly timer: SilenceTimer;
  /** Set once the request has been admitted or has failed. */
  private isOver = false;

  constructor(
    private readonly request: Request,
    private readonly gate: Gate,
    private readonly waiters: Waiters,
  ) {
    const now = request.session.clock.now();
    this.names = request.details.names ?? [request.target.name];
    this.deadlineAt = Math.min(request.deadlineAt, now + request.settings.maxOutageMs);
    this.timer = new SilenceTimer(this, Math.max(REPLY_GRACE_MS, this.deadlineAt - now));
    this.noteContention();
    request.gatedSince = now;
    request.countAsWait();
    if (gate.state === 'behind' && request.outage !== undefined) this.joinOutage(request.outage, now);
    request.onCancel((error) => this.fail(error));
  }

  /**
   * A signal does not reveal its timeout. So it is expected to abort after the same time as the signal of a
   * similar caller did, unless that time has passed. No such guess is made for an infinite wait, since that
   * is how a program asks for strict order.
   */
  get leavesAt(): number {
    const { details, patience, startedAt, waitedMs } = this.request;
    if (details.flight) return details.flight.deadlineAt;
    const mayAbort = patience.signal !== undefined && patience.waitMs < Infinity;
    const abortsAfterMs = (mayAbort && this.gate.gated.abortsAfterMs.get(this.bucket)) || Infinity;
    const abortsAt = waitedMs < abortsAfterMs + REPLY_GRACE_MS ? startedAt + abortsAfterMs : Infinity;
    return Math.min(this.deadlineAt + this.timer.blockedMs, abortsAt);
  }

  /**
   * A flight (the callers of one `singleFlight`) needs three: it reads the result, acquires, and reads again.
   * `all()` gives its own number in `hooks`.
   */
  get requests(): number {
    const { flight, hooks } = this.request.details;
    return flight ? 3 : (hooks?.requests ?? 1);
  }

  hasLastChance(roundTripMs: number): boolean {
    const { patience, session, waitedMs, within } = this.request;
    if (within.some(endsSoon)) return true;
    // The caller needs a round trip for the current group, one for each of its requests, and one to spare.
    const neededMs = (this.requests + 2) * roundTripMs;
    // A recent call may have a signal with a short deadline, which we cannot see.
    const mayAbort = patience.signal !== undefined && patience.waitMs <= PATIENT_MS.withSignal;
    return this.leavesAt - session.clock.now() < neededMs || (mayAbort && waitedMs < neededMs);
  }

  admit(): void {
    const { request } = this;
    // A scheduled job that is this late could repeat the run of another process, so it fails instead.
    if (request.waitedMs >= maxDelayMs(request)) this.fail(this.noReply());
    if (!this.end()) return;
    request.blockedMs = this.timer.blockedMs;
    this.outcome.resolve();
  }

  /** Warns if an infinite wait has been gated for a command timeout, since no error will tell its caller. */
  onSilence(): void {
    const { session, deadlineAt, target } = this.request;
    if (deadlineAt < Infinity || !session.mayWarnStillTrying) return;
    const isOverdue = this.request.waitedMs >= session.commandTimeoutMs;
    const last = session.store.lastReply(target.key);
    if (isOverdue && (last.isRefusingAll || isSilent(last, session.clock.now(), Infinity)))
      session.warnStillTrying(this.noReply());
  }

  /** Called by `timer` at the deadline. @internal */
  timeUp(): void {
    afterPendingIo(() => this.isOver || this.fail(this.timeoutError()));
  }

  /**
   * Blames contention if other local callers are queued for the name and the server replies. Otherwise blames
   * the server.
   */
  private timeoutError(): Error {
    const { mayTimeOut, deadlineAt, obstacles, session, target, waitedMs } = this.request;
    this.noteContention();
    const isWaitOver = mayTimeOut && this.deadlineAt === deadlineAt;
    const isTaken = isWaitOver && obstacles.isStillContended(session.clock.now(), waitedMs);
    return isTaken ? new AcquireTimeoutError(target, waitedMs) : this.noReply();
  }

  /**
   * Makes the time at the gate count towards `maxOutageMs`. If the server is refusing all calls, this also
   * records the refusal, so that the errors of `maxOutageMs` and `maxWaiters` can name it.
   */
  private joinOutage(outage: Outage, now: number): void {
    const { request } = this;
    // A failure is recorded only if `maxOutageMs` has ended the wait, not the caller or its `waitMs`.
    outage.track(this.admission, () => !request.isCancelled && this.deadlineAt < request.deadlineAt);
    const { session, target } = request;
    const lastReply = () => session.store.lastReply(target.key);
    if (outage.error !== undefined || !lastReply().isRefusingAll) return;
    // After a blocked event loop, the latest refusal has not been read yet, so an old one is recorded too.
    // `blameSilence` corrects that if the server is still silent once the sockets have been read.
    const refusal = this.gate.pings.noReply(target, session.commandTimeoutMs);
    outage.failedSince(now, refusal);
    const blameSilence = () => {
      if (isSilent(lastReply(), session.clock.now())) outage.correctError(refusal, () => this.noReply());
    };
    // This waits twice, since the call may come from an I/O callback, after the sockets were polled.
    if (isSilent(lastReply(), now)) afterPendingIo(() => afterPendingIo(blameSilence));
  }

  private noteContention(): void {
    const { request } = this;
    if (request.queues && this.waiters.isContended(request.target))
      request.obstacles.othersHoldIt(request.startedAt);
  }

  /** The key under which callers with a signal and a similar `waitMs` share their `abortsAfterMs`. */
  private get bucket(): string {
    return patienceClass(this.request.patience.waitMs, true);
  }

  private noReply(): Error {
    return this.gate.pings.noReply(this.request.target, this.request.waitedMs);
  }

  private fail(error: unknown): void {
    if (!this.end()) return;
    const { patience, waitedMs } = this.request;
    if (patience.signal?.aborted) this.gate.gated.abortsAfterMs.set(this.bucket, waitedMs);
    this.outcome.reject(error);
  }

  /** Stops the timer. Returns false if the request had already been admitted or had failed. */
  private end(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.timer.clear();
    return true;
  }
}
