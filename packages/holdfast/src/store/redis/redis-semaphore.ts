/** The semaphore on a real server: one script per operation. */

import type { Client } from '../../clients/client.ts';
import { argumentError, noLimitText, prefixed } from '../../errors.ts';
import { scripts } from '../../lua/generated-all.ts';
import { tooManyPermits } from '../../options.ts';
import type { QueueEntry, RenewReply } from '../../protocol/grant.ts';
import { NOBODY, publicHolder, valueParts } from '../../protocol/holder-id.ts';
import type { SemaphoreKeys } from '../../protocol/keys.ts';
import { entryKind, entryText, parseSlots } from '../../protocol/wire-format.ts';
import {
  type Acquirable,
  type AcquireReply,
  type AcquireRequest,
  type CallLimits,
  type GrantedReply,
  type HandedOver,
  isGrant,
  type ReleaseReply,
  type Reserved,
  type SemaphoreLeaseState,
  type SemaphoreRules,
  type SemaphoreState,
  type StoredSemaphore,
} from '../store.ts';
import type { Script } from './batcher.ts';
import type { LocalDelivery } from './local-delivery.ts';
import { behind, PAGE, QUEUE_TTL_MS, reservedReply, rows, sharedReply, texts } from './replies.ts';
import type { ScriptRunner } from './script-runner.ts';
import { adoptShared, type Run, unadoptShared } from './shared-adoption.ts';

export class RedisSemaphore implements StoredSemaphore {
  readonly kind = 'semaphore';
  readonly name: string;

  constructor(
    readonly client: Client,
    private readonly runner: ScriptRunner,
    private readonly keys: SemaphoreKeys,
    readonly rules: SemaphoreRules,
    private readonly channelOf: (mainKey: string) => string,
    private readonly localDelivery: LocalDelivery,
  ) {
    this.name = keys.name;
  }

  get key(): string {
    return this.keys.permits;
  }

  get channel(): string {
    return this.channelOf(this.key);
  }

  permits(count: number): Acquirable {
    return new Permits(this, count);
  }

  async setLimit(limit: number, limits: CallLimits): Promise<void> {
    const reply = await this.run(scripts.semaphoreLimit, [String(limit)], limits);
    if (reply === 'more') await this.serve(limits);
  }

  async inspect(limits: CallLimits): Promise<SemaphoreState> {
    const found = new Map<string, SemaphoreLeaseState>();
    for (let from = '', its = limits; ; its = this.runner.limits()) {
      const reply = await this.run(scripts.semaphoreInspect, [from, String(PAGE)], its);
      const [nowUs, limit, queueLength, waiters, leases] = reply as unknown[];
      const serverUs = Number(nowUs);
      const page = rows(leases, 5);
      for (const one of page.map((row) => hold(row, serverUs)))
        found.set(`${one.clientId} ${one.fencingToken}`, one);
      if (page.length < PAGE) {
        const all = [...found.values()];
        return {
          limit: limit === '' ? undefined : Number(limit),
          held: all.reduce((sum, { permits }) => sum + permits, 0),
          leases: all,
          queueLength: Number(queueLength),
          waiters: rows(waiters, 3).map((row) => waiter(row, serverUs)),
          serverUs,
        };
      }
      from = behind(page, from);
    }
  }

  async forceRelease(fencingToken: number, limits: CallLimits): Promise<ReleaseReply> {
    const call = { limits, subject: this };
    const [holderId, permits = ''] = texts(
      await this.runner.script(scripts.semaphoreLease, [this.key], [String(fencingToken)], call),
    );
    if (holderId === undefined) return 'expired';
    return await this.giveBack([holderId, permits, String(fencingToken), '1', '', '0'], limits);
  }

  async giveBack(args: readonly string[], limits: CallLimits): Promise<ReleaseReply> {
    const { status, isAll, handed } = await this.localDelivery.served(
      this.channel,
      limits,
      (own, its, late) => this.run(scripts.semaphoreRelease, [...args, own], its, late),
    );
    if (!isAll) await this.serve(limits);
    return status === 'expired' ? 'expired' : handed;
  }

  run(
    script: Script,
    args: readonly string[],
    limits: CallLimits,
    late?: (raw: unknown) => void,
  ): Promise<unknown> {
    return this.runner.script(script, [this.keys.permits, this.keys.waiters, this.keys.offers], args, {
      limits,
      subject: this,
      late,
    });
  }

  noticeLimit(stored: string | undefined): void {
    const { limit, limitDiffers } = this.rules;
    if (stored !== undefined && limit !== undefined && Number(stored) !== limit) limitDiffers(Number(stored));
  }

  /** Serves the rest of a queue that was too long for one call. Each call serves 500 waiters, so this ends. */
  async serve(limits: CallLimits): Promise<void> {
    for (;;) {
      const [, served] = texts(
        await this.run(scripts.semaphoreRelease, ['', '0', '', '0', '', '0', ''], limits),
      );
      if (served !== 'more') return;
    }
  }

  /** Runs a script that needs only the key of the leases. */
  readonly onLeases: Run = (script, args, limits, late) =>
    this.runner.script(script, [this.key], args, { limits, subject: this, late });
}

/** A number of permits that one lease takes. */
class Permits implements Acquirable {
  readonly kind = 'semaphore';
  readonly shared = true;

  constructor(
    private readonly semaphore: RedisSemaphore,
    readonly permits: number,
  ) {}

  get name(): string {
    return this.semaphore.name;
  }

  get key(): string {
    return this.semaphore.key;
  }

  get channel(): string {
    return this.semaphore.channel;
  }

  async acquire(
    request: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply> {
    const { limit, limitVersion, slots } = this.semaphore.rules;
    const args = [
      ...[request.holderId, String(this.permits), String(request.ttlMs)],
      ...[limit === undefined ? '' : String(limit), slots ? '1' : '0'],
      ...[this.member(request.entry), request.ticket ?? '', String(QUEUE_TTL_MS)],
      ...(limitVersion === undefined ? [] : [String(limitVersion)]),
    ];
    const lateGrant = (raw: unknown) => {
      const reply = acquireReply(texts(raw));
      if (reply !== undefined && isGrant(reply)) late(reply);
    };
    // Each call that answers 'more' has dropped 500 ended leases or served 500 waiters, so this ends.
    for (;;) {
      const raw = texts(await this.semaphore.run(scripts.semaphoreAcquire, args, limits, lateGrant));
      this.semaphore.noticeLimit(raw[1]);
      const reply = acquireReply(raw) ?? this.refused(raw);
      if (reply !== 'more') return reply;
    }
  }

  async release(value: string, limits: CallLimits, entry?: QueueEntry, takenMs = 0): Promise<ReleaseReply> {
    const [holderId, token = ''] = valueParts(value);
    const slotted = this.semaphore.rules.slots ? '1' : '0';
    const args = [holderId, String(this.permits), token, slotted, this.member(entry), String(takenMs)];
    return await this.semaphore.giveBack(args, limits);
  }

  async renew(value: string, ttlMs: number, limits: CallLimits, shortens?: boolean): Promise<RenewReply> {
    const [holderId, token = ''] = valueParts(value);
    const args = [holderId, String(this.permits), token, String(ttlMs), ...(shortens ? ['1'] : [])];
    return String(await this.semaphore.onLeases(scripts.semaphoreRenew, args, limits)) as RenewReply;
  }

  async reserve(value: string, ttlMs: number, tokens: number, limits: CallLimits): Promise<Reserved> {
    const [holderId, token = ''] = valueParts(value);
    const args = [holderId, String(this.permits), token, String(ttlMs), String(tokens)];
    return reservedReply(await this.semaphore.onLeases(scripts.semaphoreTurnsRenew, args, limits));
  }

  adopt(
    from: HandedOver,
    request: AcquireRequest,
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply> {
    return adoptShared(this.semaphore.onLeases, String(this.permits), from, request, limits, late);
  }

  unadopt(from: HandedOver, value: string, limits: CallLimits): Promise<ReleaseReply> {
    return unadoptShared(this.semaphore.onLeases, String(this.permits), from, value, limits);
  }

  private member(entry: QueueEntry | undefined): string {
    const { client, rules } = this.semaphore;
    return entry === undefined
      ? ''
      : entryText(entry, entryKind(client.cluster, false), `${this.permits} ${rules.slots ? 1 : 0} `);
  }

  private refused([status, stored]: readonly string[]): 'more' {
    if (status === 'more') return status;
    if (status === 'too many') throw tooManyPermits(this.permits, Number(stored));
    throw argumentError(prefixed(this, noLimitText()));
  }
}

const acquireReply = ([status = '', , ...rest]: readonly string[]): AcquireReply | undefined =>
  sharedReply(status, rest);

function hold(
  [holder = '', permits = '', token, slots, endsUs]: readonly string[],
  serverUs: number,
): SemaphoreLeaseState {
  return {
    ...publicHolder(permits.startsWith('0') ? NOBODY : holder),
    permits: Number(permits),
    fencingToken: Number(token),
    remainingMs: (Number(endsUs) - serverUs) / 1000,
    slots: parseSlots(slots) ?? [],
  };
}

function waiter([clientId = '', permits, ticket]: readonly string[], serverUs: number) {
  return { clientId, permits: Number(permits), waitedMs: Math.max(0, (serverUs - Number(ticket)) / 1000) };
}
