/** Runs the `lease.guard()` calls of one hold, one after the other. */
import { argumentError, ConnectionError, type LeaseLostError, longScriptText } from '../errors.ts';
import { type Guarded, MANY_COMMANDS, repliesOf } from '../protocol/guard.ts';
import type { Session } from '../session/session.ts';
import type { Acquirable } from '../store/store.ts';

/** What the queue needs of its hold. */
interface GuardingHold {
  readonly session: Session;
  readonly target: Acquirable;
  readonly value: string;
  readonly lost: LeaseLostError | undefined;
  /** Called when the server refused the commands because the lease has ended. Returns the error for the caller. */
  refused(reason: 'expired' | 'lost'): LeaseLostError;
}

export class GuardQueue {
  private calls = 0;
  /** Resolves when the last call is over, and never rejects. */
  private last: Promise<void> = Promise.resolve();

  constructor(private readonly hold: GuardingHold) {}

  /** Runs the commands if the lease is still held, after the commands of earlier calls. */
  run(commands: readonly Guarded[]): Promise<unknown[]> {
    const number = ++this.calls;
    const turn = this.last.then(() => this.runNow(commands, number));
    this.last = turn.then(
      () => undefined,
      () => undefined,
    );
    return turn;
  }

  /** Resolves when all calls so far are over. Never rejects. */
  finished(): Promise<void> {
    return this.last;
  }

  private async runNow(commands: readonly Guarded[], number: number): Promise<unknown[]> {
    const { target, value, session } = this.hold;
    if (target.guard === undefined) throw argumentError(NO_GUARD);
    const { lost } = this.hold;
    if (lost !== undefined) throw lost;
    if (commands.length > MANY_COMMANDS)
      session.events.warn('HOLDFAST_LONG_SCRIPT', longScriptText(`guard() with ${commands.length} commands`));
    const guarding = { value, number, cooldownMs: target.cooldownMs ?? 0 };
    const limits = session.trackResends(session.limits().deadlineAt);
    const { status, replies } = await target.guard(guarding, commands, limits);
    if (status === 'done') return repliesOf(target, commands, replies);
    if (status === 'again') throw new ConnectionError(APPLIED, target);
    const refusal = this.hold.refused(status);
    // The next holder may have overwritten the record of an earlier copy.
    throw limits.wasResent() ? new ConnectionError(UNKNOWN, target, refusal) : refusal;
  }
}

const NO_GUARD =
  'guard: expected the lease of a lock on one server; with a semaphore, a quorum or an in-memory lock, pass the fencing token to the resource instead';
const UNKNOWN =
  'the connection was lost and the lease has since ended, so the guarded commands may or may not have been applied';
const APPLIED = 'the guarded commands were applied, but the connection was lost before their replies came';
