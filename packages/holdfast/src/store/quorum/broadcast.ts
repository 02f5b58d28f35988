/** Sends one request to all nodes at once. It is over when the replies so far decide the outcome, or no node can reply any more. */

import { ConnectionError, GivenUpError, type Subject } from '../../errors.ts';
import { failureError } from '../../failure.ts';
import type { Clock } from '../../util/clock.ts';
import { afterPendingIo, DeadlineError } from '../../util/deadline.ts';
import { LazyTimeout, type Timed } from '../../util/lazy-timeout.ts';
import type { QuorumNode } from './node.ts';
import { majoritySettled, type NodeReply } from './votes.ts';

/** How long to wait for nodes that were silent the last time once all others have replied; twice the time of those is added. */
const SILENT_GRACE_MS = 5;
const PENDING = { state: 'pending' } as const;

export interface BroadcastRequest<T> {
  send(node: number): Promise<T>;
  decided(replies: readonly NodeReply<T>[]): boolean;
  /** The deadline of all nodes, with a single timer, for calls that are `untimed` themselves. */
  readonly deadlineAt?: number;
  readonly subject?: Subject;
  /** Called with each reply that comes before the deadline. */
  onReply?(node: number, value: T): void;
  /** Called once for each node, when it has replied, failed or timed out. */
  settled?(): void;
  /** Called when the deadline's timer fires. That may be up to a millisecond before the deadline by the clock. */
  expired?(): void;
  /** Waits until the deadline even for nodes that were silent the last time, since their reply decides if the others differ. */
  readonly waitsForSilent?: boolean;
  /** Called with each reply that comes after the decision or the deadline. */
  straggler?(node: number, value: T): void;
}

export class Broadcast<T> implements Timed {
  /** Never rejects. */
  readonly decision: Promise<readonly NodeReply<T>[]>;
  private readonly replies: NodeReply<T>[];
  /** The nodes that have not replied yet. */
  private open: readonly QuorumNode[];
  private readonly startedAt: number;
  private timeout: LazyTimeout | undefined;
  private grace: NodeJS.Timeout | undefined;
  private over = false;
  private resolve!: (replies: readonly NodeReply<T>[]) => void;

  constructor(
    nodes: readonly QuorumNode[],
    private readonly clock: Clock,
    private readonly request: BroadcastRequest<T>,
  ) {
    this.decision = new Promise((resolve) => {
      this.resolve = resolve;
    });
    this.startedAt = clock.now();
    this.replies = nodes.map(() => PENDING);
    this.open = nodes;
    for (const node of nodes) this.sendTo(node);
    const { deadlineAt } = request;
    // Make the timer after sending, so that it does not delay the commands.
    if (deadlineAt !== undefined) this.timeout = new LazyTimeout(this, deadlineAt, true);
  }

  /** @internal */
  timeUp(): void {
    afterPendingIo(() => this.giveUp());
  }

  private giveUp(): void {
    this.request.expired?.();
    const error = new DeadlineError('no answer from a node');
    const tookMs = this.clock.now() - this.startedAt;
    for (const node of this.open) this.failed(node, failureError(error, this.request.subject, tookMs));
  }

  private sendTo(node: QuorumNode): void {
    this.request.send(node.index).then(
      (value) => this.onReply(node, value),
      (error: unknown) => this.failed(node, error),
    );
  }

  private onReply(node: QuorumNode, value: T): void {
    const inTime = this.settle(node);
    if (inTime) {
      node.silent = false;
      this.request.onReply?.(node.index, value);
    }
    if (this.over || !inTime) {
      this.request.straggler?.(node.index, value);
    } else {
      this.replies[node.index] = { state: 'replied', value };
      this.look();
    }
  }

  private failed(node: QuorumNode, error: unknown): void {
    if (!this.settle(node)) return;
    // A call that was given up before its deadline says nothing about the node.
    node.silent = error instanceof ConnectionError && !(error instanceof GivenUpError);
    if (this.over) return;
    this.replies[node.index] = { state: 'failed', error };
    this.look();
  }

  /** Returns false if the node has timed out already. */
  private settle(node: QuorumNode): boolean {
    if (!this.open.includes(node)) return false;
    this.open = this.open.filter((one) => one !== node);
    if (this.open.length === 0) this.timeout?.clear();
    this.request.settled?.();
    return true;
  }

  private look(): void {
    if (this.open.length === 0 || this.request.decided(this.replies)) this.end();
    else if (this.grace === undefined && !this.request.waitsForSilent && this.canDoWithout(this.open))
      this.grace = setTimeout(end, SILENT_GRACE_MS + 2 * (this.clock.now() - this.startedAt), this);
  }

  /** True if all these nodes were silent the last time, and there is a majority of replies without them. */
  private canDoWithout(nodes: readonly QuorumNode[]): boolean {
    return nodes.every(({ silent }) => silent) && majoritySettled(this.replies);
  }

  /** @internal */
  end(): void {
    this.over = true;
    clearTimeout(this.grace);
    this.resolve(this.replies);
  }
}

/** One function for all timers, instead of a closure for each. */
function end(broadcast: { end(): void }): void {
  broadcast.end();
}
