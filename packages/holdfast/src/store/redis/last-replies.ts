/** Records the `LastReply` of each node. A late reply counts too: a saturated server is not a silent one. */
import type { Client } from '../../clients/client.ts';
import { classify } from '../../failure.ts';
import type { Script } from '../../lua/script.ts';
import { afterPendingIo } from '../../util/deadline.ts';
import type { LastReply } from '../last-reply.ts';
import { nodeOf } from './loaded-scripts.ts';

/** Longer than the pause between two polls that fail, plus a reconnect on that error. */
const REFUSAL_LASTS_MS = 5_000;
/** These say nothing about the node's other keys. */
const ABOUT_ONE_SLOT = ['MOVED', 'ASK', 'TRYAGAIN'];

class NodeReplies {
  silentSince = Infinity;
  roundTripMs: number | undefined;
  refusal: { readonly error: unknown; readonly at: number; readonly onlyKey: string | undefined } | undefined;
  /** The number of the latest command. A count of those in flight would be wrong once a client loses one. */
  private latest = 0;

  sent(now: number): number {
    if (this.silentSince === Infinity) {
      this.silentSince = now;
      afterPendingIo(this.written);
    }
    return ++this.latest;
  }

  /** node-redis writes at the end of the turn, so a blocked event loop delays the command itself. */
  private readonly written = (): void => {
    if (this.silentSince < Infinity) this.silentSince = performance.now();
  };

  replied(number: number, sentAt: number): void {
    const now = performance.now();
    this.roundTripMs = now - sentAt;
    this.silentSince = number === this.latest ? Infinity : Math.max(this.silentSince, now);
  }

  /** A replica serves reads, so not every reply shows that its refusals are over. */
  ran({ acquires }: Script): void {
    if (acquires) this.refusal = undefined;
  }

  /** Returns whether the error is a reply. */
  failed(error: unknown, key: string | undefined): boolean {
    const { kind, word } = classify(error);
    const onlyKey = ABOUT_ONE_SLOT.includes(word) ? key : undefined;
    if (kind === 'refused now') this.refusal = { error, at: performance.now(), onlyKey };
    return kind !== 'unreachable';
  }
}

export class LastReplies {
  private readonly byNode = new Map<string | number, NodeReplies>();

  constructor(private readonly client: Client) {}

  /** The record of the node that has this key. */
  at(key: string | undefined): NodeReplies {
    const node = nodeOf(this.client, key);
    const known = this.byNode.get(node);
    if (known !== undefined) return known;
    const replies = new NodeReplies();
    this.byNode.set(node, replies);
    return replies;
  }

  read(key: string | undefined): LastReply {
    const { silentSince, roundTripMs, refusal } = this.at(key);
    const applies =
      refusal && performance.now() - refusal.at < REFUSAL_LASTS_MS && (refusal.onlyKey ?? key) === key;
    const isDisconnected = this.client.isDisconnected?.();
    return { silentSince, roundTripMs, refusal: applies ? refusal : undefined, isDisconnected };
  }
}
