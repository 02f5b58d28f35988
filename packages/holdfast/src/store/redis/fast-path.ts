/**
 * The fast path to a free lock: two plain commands, sent one right after the other. They take about half the server's time of a script.
 *
 *     SET lock holderId:stamp NX PX ttl GET      takes the lock if it is free
 *     ZADD fence XX GT CH stamp alone            raises the fence, if the stamp is newer and nobody waits
 *
 * If both succeeded, the lease is ours, and `stamp` is its fencing token. Otherwise a script decides, which recognises its own
 * holderId. The fence must not be raised before the lock is taken, so only clients that keep the order have `sendPair`. Apart from
 * that, the two commands need not be one step: tokens of successive grants grow, because each one is newer than the fence at some
 * moment between its request and its reply. And if other commands came in between for longer than the ttl, our own clock says that
 * the lease is over.
 *
 * The stamp is a lower bound of the server's clock, computed from its last reply. So no token is ever ahead of the server's clock.
 * If the fence is lost with all data, the script reads the clock, which makes later tokens greater.
 *
 * A server that restarts with *older* data has an older fence, and would accept an older stamp. But no server restarts within the time
 * of a prompt reply. So the stamp is not used if the reply was slow, or if a connection was lost in the meantime.
 */
import type { Client, Command } from '../../clients/client.ts';
import { scripts } from '../../lua/generated.ts';
import { HOLDER_MARK } from '../../protocol/holder-id.ts';
import type { LockKeys } from '../../protocol/keys.ts';
import type { Clock } from '../../util/clock.ts';
import { Deferred } from '../../util/deadline.ts';
import type { AcquireReply, AcquireRequest, CallLimits, GrantedReply } from '../store.ts';
import type { Batcher, ScriptCall } from './batcher.ts';

/** The two clocks may drift apart by this much without the stamp overtaking the server. */
const DRIFT = 1 / 1000;
/** An older reading of the server's clock is not used, because the stamp would be too far behind. */
const MAX_AGE_MS = 1_000;

/** No server that died has restarted, with a client connected to it again, in less time. */
const PROMPT_MS = 50;
/** After this many slow replies in a row, only the script is used until it gets a prompt reply: a slow fast path costs a second round trip. */
const SLOW_IN_A_ROW = 3;

/** Means that both commands succeeded. No lock has this value. */
export const TAKEN = '';

export interface Offer {
  /** `holderId:stamp` */
  readonly value: string;
  readonly ttlMs: number;
  /** The fencing token, if the server accepts it. */
  readonly stamp: number;
}

type Both = [before: unknown, raised: unknown];

/** A fence lasts for 20 minutes after the last grant by a script, and the two commands cannot extend it. With this limit, it exists for at least a quarter of an hour after each grant. */
const KNOWN_MS = 5 * 60_000;
/** How many names one map remembers; there are two maps. */
const MAX_KNOWN = 10_000;

export class FastPath {
  /** Names whose fence exists. For other names the two commands would fail, and cost a round trip before the script. */
  private known = new Map<string, number>();
  /** The names of earlier grants. When `known` is full, it replaces this map: to remove names one by one would cost more than everything else here. */
  private knownBefore = new Map<string, number>();
  private serverUs = 0;
  private readAt = Number.NEGATIVE_INFINITY;
  private readAtDrops = 0;
  /** The token that the latest call of `take` has proposed. */
  lastStamp = 0;
  private slowInARow = 0;
  private supported = true;

  constructor(
    private readonly client: Client,
    private readonly batcher: Batcher,
    readonly clock: Clock,
    private readonly commandTimeoutMs: number,
  ) {
    // In a cluster, every node has its own clock.
    this.supported = !client.cluster;
  }

  /** Notes a reading of the server's clock, or a token that it has just given out. */
  learn(serverUs: number): void {
    this.serverUs = serverUs;
    this.readAt = this.clock.now();
    this.readAtDrops = this.client.drops;
  }

  /** Notes that a script has granted that lock, so its fence exists. */
  knows(lock: string): void {
    this.known.set(lock, this.clock.now());
    if (this.known.size < MAX_KNOWN) return;
    this.knownBefore = this.known;
    this.known = new Map();
  }

  /**
   * Tries to take a lock. `late` is the same as for `Acquirable.acquire`.
   * @returns `undefined`, directly or as the result of the promise, if the script has to decide
   */
  take(
    keys: LockKeys,
    { holderId, ttlMs }: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply | undefined> | undefined {
    const { sendPair, drops } = this.client;
    const sentAt = this.clock.now();
    const canTake = sendPair !== undefined && this.slowInARow < SLOW_IN_A_ROW && this.canTake(keys, sentAt);
    const stamp = canTake ? this.stamp(sentAt) : undefined;
    if (stamp === undefined) return undefined;
    const granted = { status: 'granted', fencingToken: stamp, leaseMs: ttlMs } as const;
    const limit = {
      deadlineAt: Math.min(sentAt + this.commandTimeoutMs, limits.deadlineAt),
      late: (both: unknown) => (both as Both)[0] === null && late(granted),
    };
    const args = offered({ value: `${holderId}:${stamp}`, ttlMs, stamp });
    const call = { script: scripts.take, keys: [keys.lock, keys.fence], args, asPair };
    const replied = (found: string | undefined): AcquireReply | undefined => {
      this.recordReply(sentAt);
      const prompt = this.slowInARow === 0 && this.client.drops === drops;
      if (found === undefined || (found === TAKEN && !prompt)) return undefined;
      if (found === TAKEN) return granted;
      return { status: 'busy', remainingMs: -2, foreign: !found.startsWith(HOLDER_MARK) };
    };
    return this.batcher.send(call, new Deferred(limit)).then(
      (both) => replied(parsePair(both as Both, holderId)),
      (error: unknown) => replied(this.refused(error)),
    );
  }

  /** Whether the two commands can take that lock, either as they are or batched in `take.lua`. */
  canTake(keys: LockKeys, now = this.clock.now()): boolean {
    return this.supported && this.isKnown(keys, now);
  }

  /** Whether the fence of that lock exists, because this process has held the lock recently. */
  private isKnown({ lock }: LockKeys, now: number): boolean {
    const knownAt = this.known.get(lock) ?? this.knownBefore.get(lock) ?? Number.NEGATIVE_INFINITY;
    return now - knownAt <= KNOWN_MS;
  }

  /** @returns `TAKEN`; or the value of the lock, if somebody holds it; or `undefined` if a script has to decide */
  read(both: Promise<unknown>, holderId: string): Promise<typeof TAKEN | string | undefined> {
    return both.then((replies) => parsePair(replies as Both, holderId), this.refused);
  }

  private readonly refused = (error: unknown): undefined => {
    // Redis before 7.0 does not know NX with GET.
    if (error instanceof Error && /syntax error/i.test(error.message)) this.supported = false;
  };

  /** Records how long an acquire took, by either path. */
  recordReply(sentAt: number): void {
    this.slowInARow = this.clock.now() - sentAt > PROMPT_MS ? this.slowInARow + 1 : 0;
  }

  private stamp(now: number): number | undefined {
    const age = now - this.readAt;
    if (age > MAX_AGE_MS || this.client.drops !== this.readAtDrops) return undefined;
    this.lastStamp = Math.max(this.lastStamp + 1, Math.floor(this.serverUs + age * 1000 * (1 - DRIFT)));
    return this.lastStamp;
  }
}

/** The arguments of `take.lua`. */
export function offered({ value, ttlMs, stamp }: Offer): string[] {
  return [value, String(ttlMs), String(stamp)];
}

function asPair({
  keys: [lock = '', fence = ''],
  args: [value = '', ttlMs = '', stamp = ''],
}: ScriptCall): [Command, Command] {
  return [
    { name: 'SET', keys: [lock], tail: [value, 'NX', 'PX', ttlMs, 'GET'] },
    { name: 'ZADD', keys: [fence], tail: ['XX', 'GT', 'CH', stamp, 'alone'] },
  ];
}

function parsePair([before, raised]: Both, holderId: string): typeof TAKEN | string | undefined {
  if (before === null) return Number(raised) === 1 ? TAKEN : undefined;
  const value = String(before);
  return value.startsWith(holderId) ? undefined : value;
}
