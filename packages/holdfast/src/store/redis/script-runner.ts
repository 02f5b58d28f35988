/** Sends a script or command until it is answered. Handles NOSCRIPT, refusals that pass, and deadlines. */

import type { Client, Command } from '../../clients/client.ts';
import { ClosedError, GivenUpError, type Subject, WrongTypeError } from '../../errors.ts';
import { ClusterNeededError, classify, failureError } from '../../failure.ts';
import { scripts } from '../../lua/generated.ts';
import { keySlot } from '../../protocol/hash-slot.ts';
import { backoffBefore } from '../../util/backoff.ts';
import type { Clock } from '../../util/clock.ts';
import { type Limit, pause } from '../../util/deadline.ts';
import type { CallLimits } from '../store.ts';
import { type Batcher, byBody, type Script } from './batcher.ts';

/** Every command gets at least this long for its answer, even if the process was busy or the wait is nearly over. */
const LEAST_MS = 20;
/** After a failure that may pass, the next attempt comes after the first time, and later ones more slowly. */
const RETRY = { firstMs: 10, maxMs: 250 };

export interface Call {
  readonly limits: CallLimits;
  readonly subject?: Subject | undefined;
  /** Is called with an answer that came after the call had failed. */
  readonly late?: ((reply: unknown) => void) | undefined;
}

type Send = (limit: Limit | undefined) => Promise<unknown>;

/** One call whose first attempt has failed. */
interface Trial {
  readonly first: Send;
  readonly withBody: Send | undefined;
  readonly call: Call;
  readonly mainKey: string | undefined;
  readonly startedAt: number;
  readonly late: LateReplies | undefined;
}

export class ScriptRunner {
  /** The scripts that each node has loaded. */
  private readonly known = new Map<string | number, Set<Script>>();
  private knownAtDrops = 0;
  /** True if the client is made for one server but has reached a node of a Cluster, so that other nodes have some of the names. */
  misplaced = false;

  constructor(
    private readonly client: Client,
    private readonly batcher: Batcher,
    private readonly clock: Clock,
    private readonly commandTimeoutMs: number,
  ) {}

  /** One round trip if the server knows the script. Otherwise two, or one for scripts with `once`. */
  script(script: Script, keys: readonly string[], args: readonly string[], call: Call): Promise<unknown> {
    const { batcher } = this;
    const bySha: Send = (limit) => batcher.call(script, keys, args, limit);
    const withBody: Send = (limit) => batcher.send(byBody(script.body, keys, args), limit);
    const known = script.once && this.loadedAt(keys[0] ?? '');
    if (known === undefined || known.has(script)) return this.untilAnswered(bySha, call, keys, withBody);
    // If the client keeps the order, the next calls on this connection reach the server after this one.
    if (this.client.sendPair !== undefined) known.add(script);
    return this.untilAnswered(withBody, call, keys).then((reply) => {
      known.add(script);
      return reply;
    });
  }

  /** The scripts that the node of this key has loaded, as far as we know. A server that restarts has forgotten them. */
  private loadedAt(key: string): Set<Script> {
    const { client } = this;
    if (this.knownAtDrops !== client.drops) this.known.clear();
    this.knownAtDrops = client.drops;
    const node = client.cluster ? (client.nodeOf?.(key) ?? keySlot(client.keyPrefix + key)) : '';
    const loaded = this.known.get(node) ?? new Set();
    if (loaded.size === 0) this.known.set(node, loaded);
    return loaded;
  }

  command(command: Command, call: Call): Promise<unknown> {
    return this.untilAnswered((limit) => this.batcher.send(command, limit), call, command.keys);
  }

  /** Limits for one of several calls, each of which may take as long as a command. */
  limits(): CallLimits {
    return { deadlineAt: this.clock.now() + this.commandTimeoutMs };
  }

  assertUsable(subject?: Subject): void {
    const { state, kind } = this.client;
    if (this.misplaced) throw new ClusterNeededError(subject);
    if (state === 'usable') return;
    const advice = state === 'closed' ? 'pass one that is open' : 'call its connect() first';
    throw new ClosedError(`the ${kind} client is ${state}; ${advice}`, subject);
  }

  private once(send: Send, call: Call, late: LateReplies | undefined, now: number): Promise<unknown> {
    if (call.limits.untimed) return send(undefined);
    const until = Math.max(now + LEAST_MS, call.limits.deadlineAt);
    return send({ deadlineAt: Math.min(now + this.commandTimeoutMs, until), late: late?.put });
  }

  /** @param withBody sends the script's text, for a server that does not know it */
  private untilAnswered(
    first: Send,
    call: Call,
    [mainKey]: readonly string[],
    withBody?: Send,
  ): Promise<unknown> {
    const startedAt = this.clock.now();
    const late = call.late && new LateReplies(call.late);
    // Nearly always, the first attempt succeeds.
    return this.once(first, call, late, startedAt).catch((error: unknown) =>
      this.again(error, { first, withBody, call, mainKey, startedAt, late }),
    );
  }

  private async again(failure: unknown, trial: Trial): Promise<unknown> {
    const { first, withBody, call, late } = trial;
    let error = failure;
    let send = first;
    for (let attempt = 0; ; ) {
      const unknown = withBody !== undefined && send === first && classify(error).kind === 'no script';
      send = unknown ? withBody : first;
      // If the caller has given up, another attempt would arrive after what the caller has sent since.
      if (!unknown || call.limits.unwanted?.()) await this.pauseOrGiveUp(error, attempt++, trial);
      try {
        const answer = await this.once(send, call, late, this.clock.now());
        late?.answered();
        return answer;
      } catch (next) {
        error = next;
      }
    }
  }

  private async pauseOrGiveUp(error: unknown, attempt: number, trial: Trial): Promise<void> {
    const { call, startedAt, late, mainKey } = trial;
    try {
      await this.pauseOrThrow(error, attempt, startedAt, call);
    } catch (final) {
      late?.failed();
      throw final instanceof WrongTypeError ? await this.wrongType(final, call, mainKey) : final;
    }
  }

  private async pauseOrThrow(error: unknown, attempt: number, startedAt: number, call: Call): Promise<void> {
    const { kind, word } = classify(error);
    this.misplaced ||= word === 'MOVED' && !this.client.cluster;
    this.assertUsable(call.subject);
    if (kind === 'no script' && call.limits.unwanted?.()) throw new GivenUpError(call.subject, error);
    const now = this.clock.now();
    const delay = backoffBefore(call.limits.deadlineAt - now, attempt, RETRY, Math.random());
    const passing = kind === 'refused now' || kind === 'unreachable';
    if (!passing || delay === undefined) throw failureError(error, call.subject, now - startedAt);
    await pause(delay);
    if (call.limits.unwanted?.()) throw new GivenUpError(call.subject, error);
    if (kind === 'unreachable') call.limits.resent?.();
  }

  /** Asks what type the key has, for the error's message only. If that fails, the message does without it. */
  private async wrongType(
    error: WrongTypeError,
    call: Call,
    mainKey: string | undefined,
  ): Promise<WrongTypeError> {
    if (call.subject === undefined || mainKey === undefined) return error;
    const asked = this.script(scripts.whatIs, [mainKey], [], {
      limits: { deadlineAt: call.limits.deadlineAt },
    });
    return new WrongTypeError(call.subject, String(await asked.catch(() => '')), error.cause);
  }
}

/**
 * Collects replies to attempts that were given up. While a further attempt is under way, they are ignored: that attempt finds what the earlier ones have
 * done, and to take it back would take it from a caller that is told that it has it.
 */
class LateReplies {
  private state: 'under way' | 'answered' | 'failed' = 'under way';
  private readonly replies: unknown[] = [];

  constructor(private readonly late: (reply: unknown) => void) {}

  readonly put = (reply: unknown): void => {
    if (this.state === 'failed') this.late(reply);
    else if (this.state === 'under way') this.replies.push(reply);
  };

  answered(): void {
    this.state = 'answered';
  }

  failed(): void {
    this.state = 'failed';
    for (const reply of this.replies) this.late(reply);
  }
}
