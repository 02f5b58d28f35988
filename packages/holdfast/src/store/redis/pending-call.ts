/**
 * One call to the server, from its first attempt to its outcome. Whatever a retry needs is created only after
 * that attempt has failed.
 */

import type { Command } from '../../clients/client.ts';
import type { Subject } from '../../errors.ts';
import { Deferred } from '../../util/deadline.ts';
import type { OnLateGrant } from '../target.ts';
import { type AcquireReply, type CallLimits, isGrant, postpone } from '../target.ts';
import type { ScriptCall } from './script-call.ts';

export interface Call {
  readonly limits: CallLimits;
  readonly subject?: Subject | undefined;
  /** Is called with a reply that came after the call had failed. */
  readonly late?: ((reply: unknown) => void) | undefined;
  /** For scripts that grant leases: parses a late reply, which goes to `lateGrant` if it is a grant. */
  readonly parse?: (raw: unknown) => AcquireReply | undefined;
  readonly lateGrant?: OnLateGrant;
  /** Is called just before each further attempt is sent, in the same turn. */
  readonly beforeRetry?: (() => void) | undefined;
}

/** A call whose first attempt has failed. */
export interface Trial {
  readonly first: ScriptCall | Command;
  readonly call: Call;
  readonly startedAt: number;
  readonly late: LateReplies;
}

/** The first attempt of a call. Its promise follows the retries if that fails. */
export class PendingCall<T> extends Deferred<T> {
  private readonly callDeadlineAt: number;

  constructor(
    private readonly first: ScriptCall | Command,
    private readonly call: Call,
    private readonly startedAt: number,
    deadlineAt: number | undefined,
    private readonly read: (raw: unknown) => T | Promise<T>,
    private readonly retry: (error: unknown, trial: Trial) => Promise<unknown>,
  ) {
    super(deadlineAt, undefined, startedAt);
    this.callDeadlineAt = call.limits.deadlineAt;
  }

  protected override replied(raw: unknown): T | Promise<T> {
    postpone(this.call.limits, this.callDeadlineAt, this.blockedMs);
    return this.read(raw);
  }

  protected override failed(error: unknown): Promise<T> {
    const { first, call, startedAt } = this;
    postpone(call.limits, this.callDeadlineAt, this.blockedMs);
    const late = new LateReplies(call);
    this.onLate = late.put;
    return this.retry(error, { first, call, startedAt, late }).then(this.read);
  }
}

/**
 * Collects replies to attempts that were given up. While a further attempt is in flight, they are ignored:
 * that attempt finds what the earlier ones have done, and undoing that would revoke a lease that its caller
 * is about to receive.
 */
class LateReplies {
  private state: 'in flight' | 'replied' | 'failed' = 'in flight';
  private readonly replies: unknown[] = [];

  constructor(private readonly call: Call) {}

  readonly put = (reply: unknown): void => {
    if (this.state === 'failed') this.deliver(reply);
    else if (this.state === 'in flight') this.replies.push(reply);
  };

  replied(): void {
    this.state = 'replied';
  }

  failed(): void {
    this.state = 'failed';
    for (const reply of this.replies) this.deliver(reply);
  }

  private deliver(raw: unknown): void {
    const { late, parse, lateGrant } = this.call;
    late?.(raw);
    const reply = parse?.(raw);
    if (reply !== undefined && isGrant(reply)) lateGrant?.(reply);
  }
}
