/** Several locks of one server, or of one slot of a Cluster, that are taken in one step. They are renewed and released one by one. */

import { GivenUpError, ServerRefusedError } from '../../errors.ts';
import { scripts } from '../../lua/generated-all.ts';
import type { RenewReply } from '../../protocol/grant.ts';
import {
  type AcquireReply,
  type AcquireRequest,
  type CallLimits,
  type GrantedReply,
  isGrant,
  type ReleaseReply,
  type StoredLocks,
} from '../store.ts';
import { acquireReply, type RedisLock } from './redis-lock.ts';
import { texts } from './replies.ts';
import type { ScriptRunner } from './script-runner.ts';
import type { Sharding } from './sharding.ts';

export class RedisLocks implements StoredLocks {
  readonly kind = 'lock';
  readonly shared = false;
  readonly names: readonly string[];
  readonly name: string;
  readonly key: string;
  readonly channel: string;
  taken: string | undefined;

  constructor(
    private readonly runner: ScriptRunner,
    private readonly sharding: Sharding,
    private readonly locks: readonly [RedisLock, ...RedisLock[]],
  ) {
    this.names = locks.map(({ name }) => name);
    this.name = this.names.join(', ');
    this.key = locks[0].key;
    this.channel = locks[0].channel;
  }

  async acquire(
    { holderId, ttlMs }: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply> {
    if (!this.isAllowed) await this.awaitProbe(limits);
    const keys = this.locks.flatMap(({ scriptKeys }) => scriptKeys);
    const args = [holderId, String(ttlMs)];
    const parse = (raw: unknown) => acquireReply(raw, ttlMs);
    const raw = await this.runner.run({
      script: scripts.acquireAll,
      keys,
      args,
      limits,
      subject: this,
      parse,
      lateGrant: late,
    });
    const reply = parse(raw);
    // A lock that is free but has waiters is not held by anybody.
    if (!isGrant(reply) && reply.remainingMs !== FREE_MS) this.taken = this.names[Number(texts(raw)[3]) - 1];
    return reply;
  }

  private get isAllowed(): boolean {
    return this.sharding.checksSlots || this.sharding.state === 'single';
  }

  /** Rejects with CROSSSLOT, as a Cluster would, unless the locks are known to be on one server. */
  private async awaitProbe(limits: CallLimits): Promise<void> {
    await this.runner.withTimeout(this.sharding.detect(), { limits, subject: this });
    if (limits.unwanted?.()) throw new GivenUpError(this, undefined);
    if (!this.isAllowed)
      throw new ServerRefusedError('the locks may be on different shards', this, 'CROSSSLOT');
  }

  async release(value: string, limits: CallLimits): Promise<ReleaseReply> {
    return worst(await Promise.all(this.locks.map((lock) => lock.release(value, limits))), RELEASES);
  }

  async renew(value: string, ttlMs: number, limits: CallLimits, shortens?: boolean): Promise<RenewReply> {
    return worst(
      await Promise.all(this.locks.map((lock) => lock.renew(value, ttlMs, limits, shortens))),
      RENEWALS,
    );
  }
}

/** The reply of PTTL if there is no key. */
const FREE_MS = -2;

/** Possible outcomes, the worst first. */
const RELEASES = ['lost', 'expired', 'mute', 'given', 'released'] as const;
const RENEWALS = ['lost', 'expired', 'renewed'] as const;

function worst<T extends string>(replies: readonly T[], order: readonly T[]): T {
  return order.find((one) => replies.includes(one)) ?? (order.at(-1) as T);
}
