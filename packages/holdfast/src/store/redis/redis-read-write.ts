/** The read-write lock on a real server: one script per operation. */

import type { Client } from '../../clients/client.ts';
import { scripts } from '../../lua/generated-all.ts';
import type { QueueEntry, RenewReply } from '../../protocol/grant.ts';
import { publicHolder } from '../../protocol/holder-id.ts';
import type { ReadWriteKeys } from '../../protocol/keys.ts';
import { entryKind, entryText } from '../../protocol/wire-format.ts';
import {
  type Acquirable,
  type AcquireReply,
  attemptNumbers,
  type CallLimits,
  type GrantedReply,
  isGrant,
  type ReadWriteLeaseState,
  type ReadWriteMode,
  type ReadWriteState,
  type ReleaseReply,
  type StoredReadWrite,
  type StoredSide,
} from '../store.ts';
import type { Script } from './batcher.ts';
import type { LocalDelivery, Served } from './local-delivery.ts';
import { halves, Side, Upgrade } from './read-write-parts.ts';
import { behind, PAGE, rows, sharedReply, texts } from './replies.ts';
import type { ScriptRunner } from './script-runner.ts';
import type { Run } from './shared-adoption.ts';

/** Scores from here on are the ends of leases. See `parts/read-write-state.lua`. */
const NO_TOKENS = '1000000000000';
/** The ticket of an upgrade, which comes before all others. See `read-write-upgrade.lua`. */
const UPGRADES_US = 1e15;

const LETTERS = { read: 'r', upgradeable: 'u', write: 'w' } as const;
const WANTS = { r: 'read', u: 'upgradeable', w: 'write', '^': 'upgrade' } as const;

export class RedisReadWrite implements StoredReadWrite {
  readonly kind = 'read-write lock';
  readonly name: string;

  constructor(
    readonly client: Client,
    private readonly runner: ScriptRunner,
    private readonly keys: ReadWriteKeys,
    private readonly channelOf: (mainKey: string) => string,
    private readonly localDelivery: LocalDelivery,
  ) {
    this.name = keys.name;
  }

  get key(): string {
    return this.keys.leases;
  }

  get channel(): string {
    return this.channelOf(this.key);
  }

  side(mode: ReadWriteMode): StoredSide {
    return new Side(this, mode, LETTERS[mode]);
  }

  upgrade(value: string, nextNumber: () => number): Acquirable {
    return new Upgrade(this, value, attemptNumbers(nextNumber));
  }

  async downgrade(value: string, limits: CallLimits): Promise<'done' | 'gone'> {
    const { status } = await this.serving(scripts.readWriteStepDown, [...halves(value), '', '', ''], limits);
    return status as 'done' | 'gone';
  }

  async inspect(limits: CallLimits): Promise<ReadWriteState> {
    const found = new Map<string, ReadWriteLeaseState>();
    for (let from = NO_TOKENS, its = limits; ; its = this.runner.limits()) {
      const reply = await this.run(scripts.readWriteInspect, [from, String(PAGE)], its);
      const [nowUs, queueLength, waiters, leases] = reply as unknown[];
      const serverUs = Number(nowUs);
      const page = rows(leases, 5);
      for (const one of page.map((row) => hold(row, serverUs)))
        found.set(`${one.clientId} ${one.sinceUs}`, one);
      if (page.length < PAGE) {
        return {
          leases: [...found.values()].filter(({ remainingMs }) => remainingMs > 0),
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
    const asked = this.runner.script(scripts.readWriteLease, [this.key], [String(fencingToken)], call);
    const [holderId, token = ''] = texts(await asked);
    return holderId === undefined ? 'expired' : await this.release([holderId, token, '', '0'], limits);
  }

  async release(args: readonly string[], limits: CallLimits): Promise<ReleaseReply> {
    const { status, handed } = await this.serving(scripts.readWriteRelease, args, limits);
    return status === 'expired' ? 'expired' : handed;
  }

  run(
    script: Script,
    args: readonly string[],
    limits: CallLimits,
    late?: (raw: unknown) => void,
  ): Promise<unknown> {
    const call = { limits, subject: this, late };
    return this.runner.script(script, [this.keys.leases, this.keys.turns, this.keys.offers], args, call);
  }

  /** Each call that answers 'more' has dropped 500 ended leases or served 500 waiters, so this ends. */
  async asked(
    script: Script,
    args: readonly string[],
    limits: CallLimits,
    late: (grant: GrantedReply) => void,
  ): Promise<AcquireReply | undefined> {
    const lateGrant = (raw: unknown) => {
      const reply = acquireReply(texts(raw));
      if (reply !== undefined && isGrant(reply)) late(reply);
    };
    for (;;) {
      const raw = texts(await this.run(script, args, limits, lateGrant));
      if (raw[0] !== 'more') return acquireReply(raw);
    }
  }

  /** Runs a script that gives a lease back and serves the queue. If the queue is too long for one call, the rest is served afterwards. */
  async serving(script: Script, args: readonly string[], limits: CallLimits): Promise<Served> {
    const served = await this.localDelivery.served(this.channel, limits, (own, its, late) =>
      this.run(script, [...args, own], its, late),
    );
    if (!served.isAll) await this.serve(limits);
    return served;
  }

  /** Each call serves 500 waiters, so this ends. */
  async serve(limits: CallLimits): Promise<void> {
    for (;;) {
      const [, served] = texts(await this.run(scripts.readWriteRelease, ['', '0', '', '0', ''], limits));
      if (served !== 'more') return;
    }
  }

  async renew(
    value: string,
    ttlMs: number,
    writes: boolean,
    limits: CallLimits,
    shortens?: boolean,
  ): Promise<RenewReply> {
    const args = [...halves(value), String(ttlMs), writes ? '1' : '0', ...(shortens ? ['1'] : [])];
    return String(await this.onLeases(scripts.readWriteRenew, args, limits)) as RenewReply;
  }

  /** Runs a script that needs only the key of the leases. */
  readonly onLeases: Run = (script, args, limits, late) =>
    this.runner.script(script, [this.key], args, { limits, subject: this, late });

  member(entry: QueueEntry | undefined, wants: string): string {
    return entry === undefined ? '' : entryText(entry, entryKind(this.client.cluster, false), `${wants} `);
  }
}

const acquireReply = ([status = '', ...rest]: readonly string[]): AcquireReply | undefined =>
  sharedReply(status, rest);

function hold(
  [holder = '', mode, token, upgraded, endsUs]: readonly string[],
  serverUs: number,
): ReadWriteLeaseState {
  return {
    ...publicHolder(holder),
    mode: WANTS[mode as 'r' | 'u' | 'w'],
    fencingToken: Number(upgraded === '' ? token : upgraded),
    sinceUs: Number(token),
    remainingMs: (Number(endsUs) - serverUs) / 1000,
  };
}

function waiter([clientId = '', wants, ticket]: readonly string[], serverUs: number) {
  const sinceUs = Number(ticket) + (wants === '^' ? UPGRADES_US : 0);
  return {
    clientId,
    wants: WANTS[wants as keyof typeof WANTS],
    waitedMs: Math.max(0, (serverUs - sinceUs) / 1000),
  };
}
