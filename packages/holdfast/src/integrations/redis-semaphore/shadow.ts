/**
 * A permit's *shadow*: its record in redis-semaphore's key and format, through which that library and the
 * drop-in count each other's permits. The lease itself needs another key, since that library would delete
 * Holdfast's entries. This file sends a shadow's commands, and `shadowed.ts` ties them to the lease.
 *
 * The commands bypass the core and its timeouts, so two rules bound what a frozen server is owed. A shadow
 * has at most one command in flight on each server, and a server that lags behind a majority gets no new
 * shadows.
 */
import { classify, isPermissionMissing } from '../../failure/classify.ts';
import { MAX_LOCK_TTL_MS } from '../../options/values.ts';
import { type Connection, sha1 } from '../drop-in/connection.ts';
import { NotOurs } from '../drop-in/handle.ts';
import type { Servers } from '../drop-in/servers.ts';
import { type Run, runAsIs } from '../drop-in/tallied-run.ts';
import { SHADOW_MARK, SHADOW_SCRIPT } from './scripts.ts';

/** How many more unanswered commands than a majority of the servers one server may have. */
const MAX_LAG = 64;

type Operation = 'acquire' | 'renew' | 'release';

/** Where the shadows of one semaphore are stored. */
export interface ShadowKey {
  readonly servers: Servers;
  readonly key: string;
  /** The key of the semaphore's leases. */
  readonly leaseKey: string;
  /** Returns ARGV[3] to ARGV[5] of `SHADOW_SCRIPT`, with a time that lies `aheadMs` in the future. */
  readonly moreArgs: (aheadMs: number) => string[];
}

/** The state of all shadows' commands on one server. */
interface Traffic {
  unanswered: number;
  /** Whether the latest command has failed. Such a server seems fast, but cannot be part of a majority. */
  isFailing: boolean;
}

const traffic = new WeakMap<Connection, Traffic>();
const trafficOf = (connection: Connection): Traffic =>
  traffic.getOrInsertComputed(connection, () => ({ unanswered: 0, isFailing: false }));

/** The commands of one shadow on one server. */
interface Lane {
  /** What to send once the command in flight has settled. A later operation replaces it. */
  next: Operation | undefined;
  /** Settles with the last command; `undefined` while none is in flight. */
  sending: Promise<void> | undefined;
}

export class Shadow {
  /** A hash of the holderId, which is a secret. Every process that has found the lease can derive it. */
  private readonly member: string;
  /** It has an entry for each server that has been sent a command. */
  private readonly lanes = new Map<Connection, Lane>();
  private ttlMs = 0;
  /**
   * By how much the lease has been lengthened for a slow link. redis-semaphore expires a record by its own
   * `lockTimeout`, so a shadow can last as long only if it is dated that far ahead.
   */
  private aheadMs = 0;
  /** Sends the acquire, which is the only command whose majority decides anything. */
  private runAcquire: Run = runAsIs;

  constructor(
    private readonly place: ShadowKey,
    holderId: string,
  ) {
    this.member = SHADOW_MARK + sha1(holderId);
  }

  /**
   * Resolves once a majority has the shadow. Rejects like a `Handle`, and has no timeout. The first server
   * that has no room decides, since the reply that could outvote it may never come.
   */
  acquire(ttlMs: number, aheadMs: number): Promise<unknown> {
    this.ttlMs = ttlMs;
    this.aheadMs = aheadMs;
    this.runAcquire = this.place.servers.countingOnce();
    return new Promise((resolve, reject) => {
      const vote = (connection: Connection) =>
        this.send(connection, 'acquire').catch((error: unknown) => {
          if (error instanceof NotOurs) reject(error);
          throw error;
        });
      this.place.servers.onMajority(vote).then(resolve, reject);
    });
  }

  /** Renews the shadow in the background, and restores it where it is missing. */
  renew(ttlMs: number, aheadMs = 0): void {
    this.ttlMs = ttlMs;
    this.aheadMs = aheadMs;
    void this.broadcast('renew');
  }

  /** Never rejects. A shadow that could not be removed expires. */
  release(): Promise<unknown> {
    return this.broadcast('release');
  }

  private broadcast(operation: Operation): Promise<unknown> {
    return this.place.servers.onMajority((connection) => this.send(connection, operation)).catch(() => {});
  }

  private send(connection: Connection, operation: Operation): Promise<void> {
    if (!this.lanes.has(connection) && this.lags(connection))
      return Promise.reject(new Error('the server has not answered earlier commands'));
    const lane = this.lanes.getOrInsertComputed(connection, () => ({ next: undefined, sending: undefined }));
    lane.next = operation;
    lane.sending ??= this.drain(connection, lane);
    return lane.sending;
  }

  private lags(connection: Connection): boolean {
    const { connections, majority } = this.place.servers;
    const most = trafficOf(connection).unanswered - MAX_LAG;
    if (most <= 0) return false;
    const ahead = connections.map(trafficOf).filter((one) => !one.isFailing && one.unanswered < most);
    return ahead.length >= majority;
  }

  private async drain(connection: Connection, lane: Lane): Promise<void> {
    try {
      while (lane.next !== undefined) {
        const operation = lane.next;
        lane.next = undefined;
        try {
          await this.run(connection, operation);
        } catch (error) {
          if (lane.next === undefined) throw error;
        }
      }
    } finally {
      lane.sending = undefined;
    }
  }

  private async run(connection: Connection, operation: Operation): Promise<void> {
    const { key, moreArgs } = this.place;
    // The lease's cap of a day does not apply, since the TTL also expires the original's permits in this key.
    // The script prunes up to the time minus the TTL, so both include `aheadMs`.
    const ttlMs = Math.min(this.ttlMs, MAX_LOCK_TTL_MS) + this.aheadMs;
    const args = [this.member, String(ttlMs), ...moreArgs(this.aheadMs), operation];
    const run = operation === 'acquire' ? this.runAcquire : runAsIs;
    const server = trafficOf(connection);
    let reply: unknown = 1;
    server.unanswered++;
    try {
      reply = await run(connection, { script: SHADOW_SCRIPT, keys: [key], args });
      server.isFailing = false;
    } catch (error) {
      // The original cannot run as this Redis user, or on a key of another type, so it has no permits to count.
      server.isFailing = !isPermissionMissing(error) && classify(error).kind !== 'wrong type';
      if (server.isFailing) throw error;
    } finally {
      server.unanswered--;
    }
    if (Number(reply) !== 1) throw new NotOurs();
  }
}
