/** The parts of a read-write lock on a real server that can be acquired: its sides, and the upgrades of its leases. */

import { LeaseLostError } from '../../errors.ts';
import { scripts } from '../../lua/generated-all.ts';
import type { QueueEntry, RenewReply } from '../../protocol/grant.ts';
import { valueParts } from '../../protocol/holder-id.ts';
import {
  type Acquirable,
  type AcquireReply,
  type AcquireRequest,
  type CallLimits,
  type GrantedReply,
  type HandedOver,
  type ReadWriteMode,
  type ReleaseReply,
  type StoredSide,
  UPGRADE_WEIGHT,
  WEIGHTS,
} from '../store.ts';
import type { RedisReadWrite } from './redis-read-write.ts';
import { QUEUE_TTL_MS } from './replies.ts';
import { adoptShared, unadoptShared } from './shared-adoption.ts';

/** What sides and upgrades have in common. */
abstract class Part implements Acquirable {
  readonly kind = 'read-write lock';
  readonly shared = true;
  readonly name: string;
  readonly key: string;
  readonly channel: string;

  constructor(protected readonly whole: RedisReadWrite) {
    this.name = whole.name;
    this.key = whole.key;
    this.channel = whole.channel;
  }

  abstract readonly permits: number;
  abstract acquire(
    request: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply>;
  abstract release(value: string, limits: CallLimits, entry?: QueueEntry): Promise<ReleaseReply>;
  abstract renew(value: string, ttlMs: number, limits: CallLimits, shortens?: boolean): Promise<RenewReply>;
}

/** One of the three sides: `read`, `upgradeable` or `write`. */
export class Side extends Part implements StoredSide {
  readonly permits: number;

  constructor(
    whole: RedisReadWrite,
    public mode: ReadWriteMode,
    private readonly letter: string,
  ) {
    super(whole);
    this.permits = WEIGHTS[mode];
  }

  async acquire(
    { holderId, ttlMs, entry, ticket = '' }: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply> {
    const position = [this.whole.member(entry, this.letter), ticket, String(QUEUE_TTL_MS)];
    const args = [holderId, this.letter, String(ttlMs), ...position];
    const reply = await this.whole.asked(scripts.readWriteAcquire, args, limits, late);
    return reply as AcquireReply;
  }

  release(value: string, limits: CallLimits, entry?: QueueEntry, takenMs = 0): Promise<ReleaseReply> {
    const args = [...halves(value), this.whole.member(entry, this.letter), String(takenMs)];
    return this.whole.release(args, limits);
  }

  async renew(value: string, ttlMs: number, limits: CallLimits, shortens?: boolean): Promise<RenewReply> {
    const writes = this.mode === 'write';
    const reply = await this.whole.renew(value, ttlMs, writes, limits, shortens);
    // A downgrade may have changed the mode in the meantime.
    const downgraded = writes && this.mode !== 'write';
    return reply === 'expired' && downgraded ? this.renew(value, ttlMs, limits, shortens) : reply;
  }

  adopt(
    from: HandedOver,
    request: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply> {
    return adoptShared(this.whole.onLeases, this.letter, from, request, limits, late);
  }

  unadopt(from: HandedOver, value: string, limits: CallLimits): Promise<ReleaseReply> {
    return unadoptShared(this.whole.onLeases, this.letter, from, value, limits);
  }
}

/** The upgrade of one lease. */
export class Upgrade extends Part {
  readonly goesFirst = true;
  readonly permits = UPGRADE_WEIGHT;

  constructor(
    whole: RedisReadWrite,
    /** The value of the lease that is upgraded. */
    private readonly value: string,
    private readonly numberOf: (holderId: string) => number,
  ) {
    super(whole);
  }

  async acquire(
    { holderId, entry }: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply> {
    const position = [String(this.numberOf(holderId)), this.member(entry), String(QUEUE_TTL_MS)];
    const args = [...halves(this.value), ...position];
    const reply = await this.whole.asked(scripts.readWriteUpgrade, args, limits, late);
    if (reply !== undefined) return reply;
    if (entry !== undefined) await this.whole.serve(limits);
    throw new LeaseLostError(this, 'lost');
  }

  /** @param given the waiter's holderId, with the token of the upgrade if it is known */
  async release(given: string, limits: CallLimits, entry?: QueueEntry): Promise<ReleaseReply> {
    const [holderId, token] = halves(given);
    const args = [...halves(this.value), String(this.numberOf(holderId)), token, this.member(entry)];
    const { status, handed } = await this.whole.serving(scripts.readWriteStepDown, args, limits);
    return status === 'gone' ? 'expired' : handed;
  }

  /** An upgrade lasts as long as its lease. */
  renew(_given: string, ttlMs: number, limits: CallLimits): Promise<RenewReply> {
    return this.whole.renew(this.value, ttlMs, true, limits);
  }

  private member(entry: QueueEntry | undefined): string {
    const number = entry === undefined ? 0 : this.numberOf(entry.holderId);
    return this.whole.member(entry, `${this.value}/${number}`);
  }
}

/** Splits `holderId:token`. The token is `''` if it is not known. */
export function halves(value: string): [holderId: string, token: string] {
  const [holderId, token = ''] = valueParts(value);
  return [holderId, token];
}
