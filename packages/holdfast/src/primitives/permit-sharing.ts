/**
 * How an `all()` with semaphores waits. Waiting in key order would keep permits of a total limit idle while
 * one tenant's jobs wait for their own limit. So:
 *
 * 1. Parts are acquired narrowest first: the tenant's limit before the total.
 * 2. When a part has to be waited for, the others are released, and acquired again afterwards.
 * 3. If two parts always have a queue, that would never end. After two such setbacks, the call keeps the
 *    narrower parts while it waits, though not for much longer than its last wait for that part took.
 *
 * A tenant's whole backlog must not end up in the queue of the total, ahead of all other tenants. So only as
 * many calls of a process acquire the same set at once as its narrowest part has room for. The others wait
 * locally. Under overload, the first of them is always about to time out, and would only make the server
 * grant permits in vain. So while calls are timing out, one in its last moments lets the next go instead.
 *
 * Step 3 can deadlock with callers that use key order, as versions up to 1.1 do. Such a wait therefore
 * volunteers as the victim, and the call starts over in key order. The time limit of step 3 resolves the
 * cycles that deadlock detection cannot see.
 */

import type { Context } from '../acquire/context.ts';
import { MAX_SILENT_MS } from '../acquire/outage.ts';
import type { WaitHooks } from '../acquire/request.ts';
import type { Passage } from '../acquire/turnstiles.ts';
import { AcquireTimeoutError } from '../errors.ts';
import { withTotalElapsed } from '../failure.ts';
import type { Lease } from '../lease/lease.ts';
import { MAX_WAIT_MS } from '../options/values.ts';
import { firstOf, onAbort } from '../util/abort.ts';
import type { LastReply } from '../util/last-reply.ts';
import { narrowestFirst, type Part } from './lock-set-parts.ts';
import type { PartialSet } from './partial-set.ts';

const MAX_SETBACKS = 2;
const MIN_KEEP_MS = 1_000;
const LAST_MOMENTS_MS = 250;
/** For this long after a timeout, the set counts as overloaded. */
const OVERLOAD_MS = 1_000;

export class PermitSharing {
  readonly order: readonly Part[];
  /** Whether the latest wait began with a part held that comes later in key order. */
  isOutOfOrder = false;
  private setbacks = 0;
  private readonly lastWaitMs = new Map<Part, number>();

  private passage: Passage | undefined;

  /**
   * @param parts in key order
   * @param mayWaitLocally false if every wait has to be a request to the server
   */
  constructor(
    private readonly context: Context,
    parts: readonly Part[],
    private readonly deadlineAt: number,
    private readonly mayWaitLocally: boolean,
    private readonly lastReply: LastReply,
  ) {
    this.order = narrowestFirst(parts);
  }

  /** Called when the call has all its parts, or has failed. */
  end(): void {
    const { passage, lastReply } = this;
    if (passage === undefined) return;
    passage.shared.repliedAt = Math.max(passage.shared.repliedAt, lastReply.at);
    const now = this.context.session.clock.now();
    if (now >= this.deadlineAt) passage.shared.timedOutAt = now;
    passage.leave();
  }

  async acquire(part: Part, held: PartialSet, acquire: (hooks: WaitHooks) => Promise<Lease>): Promise<Lease> {
    const { order } = this;
    const { clock } = this.context.session;
    if (this.passage === undefined && this.mayWaitLocally) {
      const set = JSON.stringify(order.map(({ key }) => key));
      this.passage = this.context.partsForCall().turnstiles.enter(set, part.capacity, clock.now());
      if (this.passage.opens !== undefined) await this.waitLocally(part, this.passage, held.signal);
    }
    let blockedAt: number | undefined;
    let timer: NodeJS.Timeout | undefined;
    const onBlocked = () => {
      if (blockedAt !== undefined) return;
      blockedAt = clock.now();
      if (this.passage !== undefined) this.passage.shared.obstacle = part;
      if (!order.some(({ name }) => held.has(name))) return;
      const insists = this.setbacks++ >= MAX_SETBACKS;
      held.release(insists ? order.slice(order.indexOf(part)) : order);
      const keepMs = Math.min(MAX_WAIT_MS, MIN_KEEP_MS + 2 * (this.lastWaitMs.get(part) ?? 0));
      if (insists) timer = setTimeout(() => held.release(order), keepMs);
    };
    this.isOutOfOrder = order.some(({ name, key }) => key > part.key && held.has(name));
    try {
      const lease = await acquire({ onBlocked, prefersToBeVictim: this.isOutOfOrder });
      if (this.passage !== undefined) this.passage.shared.repliedAt = clock.now();
      return lease;
    } finally {
      clearTimeout(timer);
      if (blockedAt !== undefined) this.lastWaitMs.set(part, clock.now() - blockedAt);
    }
  }

  /** After an abort or a `close()`, the acquire that follows rejects. */
  private async waitLocally(
    part: Part,
    { opens, shared, leave }: Passage,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { clock, closing } = this.context.session;
    const ended = firstOf([signal, closing]);
    const leftMs = Math.max(0, this.deadlineAt - clock.now());
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve, reject) => {
      if (leftMs < Infinity)
        timer = setTimeout(() => reject(this.timeoutError(shared, part, leftMs)), leftMs);
      onAbort(ended.signal, resolve);
      void opens?.then(() => {
        const now = clock.now();
        const isEnding = this.deadlineAt - now < Math.min(LAST_MOMENTS_MS, leftMs / 2);
        if (isEnding && now - shared.timedOutAt < OVERLOAD_MS && shared.waiting.size > 0) leave();
        else resolve();
      });
    }).finally(() => {
      clearTimeout(timer);
      ended.forget();
    });
    // Little of the wait may be left, and the calls ahead have shown whether the server is up.
    this.lastReply.record(shared.repliedAt);
  }

  /** A caller that has only waited locally blames whatever holds up the callers ahead of it. */
  private timeoutError(
    { obstacle, createdAt, repliedAt }: Passage['shared'],
    first: Part,
    waitedMs: number,
  ): unknown {
    const { session, partsForCall } = this.context;
    const part = obstacle ?? first;
    const backlog = partsForCall().backlogs.find(part.key);
    const outage = backlog?.outage;
    // Unless one of them is queued, they wait for replies.
    const silentMs = backlog?.isContended ? 0 : session.clock.now() - Math.max(createdAt, repliedAt);
    const isOutage = outage?.isLong || silentMs > MAX_SILENT_MS;
    return isOutage
      ? withTotalElapsed(outage?.error, part, waitedMs)
      : new AcquireTimeoutError(part, waitedMs);
  }
}
