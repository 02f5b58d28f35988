/** Sends one request to all nodes at once. It is over when the answers so far decide the outcome, or no node can answer any more. */

import { ConnectionError, GivenUpError, type Subject } from '../../errors.ts';
import { failureError } from '../../failure.ts';
import type { Clock } from '../../util/clock.ts';
import { afterPendingIo, DeadlineError } from '../../util/deadline.ts';
import { LazyTimeout, type Timed } from '../../util/lazy-timeout.ts';
import type { QuorumNode } from './node.ts';
import { type Answer, spoken } from './votes.ts';

/** How long to wait for nodes that were silent the last time once all others have answered; twice the time of those is added. */
const SILENT_GRACE_MS = 5;
const PENDING = { state: 'pending' } as const;

export interface Asked<T> {
  ask(node: number): Promise<T>;
  decided(answers: readonly Answer<T>[]): boolean;
  /** The deadline of all nodes, with a single timer, for calls that are `untimed` themselves. */
  readonly deadlineAt?: number;
  readonly subject?: Subject;
  /** Called with each answer that comes before the deadline. */
  heard?(node: number, value: T): void;
  /** Called once for each node, when it has answered, failed or timed out. */
  settled?(): void;
  /** Called when the deadline's timer fires. That may be up to a millisecond before the deadline by the clock. */
  expired?(): void;
  /** Waits until the deadline even for nodes that were silent the last time, since their answer decides if the others differ. */
  readonly patient?: boolean;
  /** Called with each answer that comes after the decision or the deadline. */
  straggler?(node: number, value: T): void;
}

export class Question<T> implements Timed {
  /** Never rejects. */
  readonly decision: Promise<readonly Answer<T>[]>;
  private readonly answers: Answer<T>[];
  /** The nodes that have not answered yet. */
  private open: readonly QuorumNode[];
  private readonly startedAt: number;
  private timeout: LazyTimeout | undefined;
  private grace: NodeJS.Timeout | undefined;
  private over = false;
  private resolve!: (answers: readonly Answer<T>[]) => void;

  constructor(
    nodes: readonly QuorumNode[],
    private readonly clock: Clock,
    private readonly asked: Asked<T>,
  ) {
    this.decision = new Promise((resolve) => {
      this.resolve = resolve;
    });
    this.startedAt = clock.now();
    this.answers = nodes.map(() => PENDING);
    this.open = nodes;
    for (const node of nodes) this.askOne(node);
    const { deadlineAt } = asked;
    // Make the timer after sending, so that it does not delay the commands.
    if (deadlineAt !== undefined) this.timeout = new LazyTimeout(this, deadlineAt, true);
  }

  /** @internal */
  timeUp(): void {
    afterPendingIo(() => this.giveUp());
  }

  private giveUp(): void {
    this.asked.expired?.();
    const error = new DeadlineError('no answer from a node');
    const tookMs = this.clock.now() - this.startedAt;
    for (const node of this.open) this.failed(node, failureError(error, this.asked.subject, tookMs));
  }

  private askOne(node: QuorumNode): void {
    this.asked.ask(node.index).then(
      (value) => this.answered(node, value),
      (error: unknown) => this.failed(node, error),
    );
  }

  private answered(node: QuorumNode, value: T): void {
    const inTime = this.settle(node);
    if (inTime) {
      node.silent = false;
      this.asked.heard?.(node.index, value);
    }
    if (this.over || !inTime) {
      this.asked.straggler?.(node.index, value);
    } else {
      this.answers[node.index] = { state: 'answered', value };
      this.look();
    }
  }

  private failed(node: QuorumNode, error: unknown): void {
    if (!this.settle(node)) return;
    // A call that was given up before its deadline says nothing about the node.
    node.silent = error instanceof ConnectionError && !(error instanceof GivenUpError);
    if (this.over) return;
    this.answers[node.index] = { state: 'failed', error };
    this.look();
  }

  /** Returns false if the node has timed out already. */
  private settle(node: QuorumNode): boolean {
    if (!this.open.includes(node)) return false;
    this.open = this.open.filter((one) => one !== node);
    if (this.open.length === 0) this.timeout?.clear();
    this.asked.settled?.();
    return true;
  }

  private look(): void {
    if (this.open.length === 0 || this.asked.decided(this.answers)) this.end();
    else if (this.grace === undefined && !this.asked.patient && this.canDoWithout(this.open))
      this.grace = setTimeout(end, SILENT_GRACE_MS + 2 * (this.clock.now() - this.startedAt), this);
  }

  /** True if all these nodes were silent the last time, and there is a majority of answers without them. */
  private canDoWithout(nodes: readonly QuorumNode[]): boolean {
    return nodes.every(({ silent }) => silent) && spoken(this.answers);
  }

  /** @internal */
  end(): void {
    this.over = true;
    clearTimeout(this.grace);
    this.resolve(this.answers);
  }
}

/** One function for all timers, instead of a closure for each. */
function end(question: { end(): void }): void {
  question.end();
}
