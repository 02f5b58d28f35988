/** Runs the user's commands on a real server. See `lua/guard.lua` and `lua/commit.lua`. */
import { argumentError, quote } from '../../errors.ts';
import { scripts } from '../../lua/generated.ts';
import { keysOf, withKeyPrefix } from '../../protocol/command-keys.ts';
import { isGone } from '../../protocol/grant.ts';
import type { Guarded } from '../../protocol/guard.ts';
import { keySlot } from '../../protocol/hash-slot.ts';
import { commitKey, guardKey, type KeyRules, lockKeys, mainKey } from '../../protocol/keys.ts';
import type {
  Applied,
  Committed,
  GuardedLease,
  GuardedLeases,
  Refusal,
  Snapshot,
  StoredGuard,
} from '../guard.ts';
import type { StoredLock } from '../stored.ts';
import type { CallLimits } from '../target.ts';
import type { LocalDelivery } from './local-delivery.ts';
import { appendCommands } from './redis-commands.ts';
import type { RedisLock } from './redis-lock.ts';
import { texts } from './replies.ts';
import type { ScriptRunner } from './script-runner.ts';
import type { Sharding } from './sharding.ts';

export class RedisGuard implements StoredGuard {
  constructor(
    private readonly runner: ScriptRunner,
    private readonly rules: KeyRules,
    private readonly cluster: boolean,
    private readonly sharding: Sharding,
    private readonly channelOf: (mainKey: string) => string,
    private readonly localDelivery: LocalDelivery,
  ) {}

  assertReachable(name: string, commands: readonly Guarded[]): void {
    if (!this.cluster) return;
    this.assertOneSlot('guard', [mainKey(name, this.rules), ...commands.flatMap(({ keys }) => keys)]);
  }

  forTransaction(names: readonly string[], commands: readonly Guarded[]): readonly Guarded[] {
    const locks = names.map((name) => mainKey(name, this.rules));
    assertNoLockAmong(commands, locks);
    // A proxy has its own way to place keys, so it is left to the user to put theirs beside the lock.
    if (this.sharding.state === 'sharded')
      this.assertOneSlot('transact', this.cluster ? [...locks, ...commands.flatMap(keysOf)] : locks);
    const { clientPrefix } = this.rules;
    return clientPrefix === '' ? commands : commands.map((command) => withKeyPrefix(command, clientPrefix));
  }

  private assertOneSlot(call: string, [lock = '', ...keys]: readonly string[]): void {
    const slotOf = (key: string) => keySlot(this.rules.clientPrefix + key);
    const slot = slotOf(lock);
    const other = keys.find((key) => slotOf(key) !== slot);
    if (other === undefined) return;
    const where = this.cluster ? 'in a Cluster' : 'behind a sharding proxy';
    throw argumentError(
      `${call}: ${quote(other)} is not in the slot of the lock ${quote(lock)}; ${where} put the same {tag} into both names`,
    );
  }

  run(
    leases: GuardedLeases,
    number: number | undefined,
    commands: readonly Guarded[],
    limits: CallLimits,
  ): Promise<Applied | Refusal> {
    const [{ name }] = leases;
    const keys = leases.map((lease) => mainKey(lease.name, this.rules));
    if (number !== undefined) for (const lease of leases) keys.push(guardKey(lease.name, this.rules));
    const args = [leasesText(leases), String(number ?? '')];
    appendCommands(keys, args, commands);
    const call = { script: scripts.guard, keys, args, limits, subject: { kind: 'lock', name } } as const;
    return this.runner.run(call, (raw) => {
      const [status, ...results] = raw as unknown[];
      return refusalIn(raw) ?? { status: String(status) as Applied['status'], results };
    });
  }

  end({ name, value }: GuardedLease, number: number, limits: CallLimits): Promise<unknown> {
    const keys = [guardKey(name, this.rules)];
    return this.runner.script(scripts.guardEnd, keys, [`${value} ${number}`], { limits });
  }

  reading(lock: StoredLock, snapshot: Snapshot): StoredLock {
    return (lock as RedisLock).reading(snapshot);
  }

  commit(
    leases: GuardedLeases,
    commands: readonly Guarded[],
    limits: CallLimits,
  ): Promise<Committed | Refusal> {
    const { localDelivery, rules } = this;
    const [{ name, value }] = leases;
    const keys: string[] = [];
    for (const lease of leases) {
      const { lock, fence, queue, offers } = lockKeys(lease.name, rules);
      keys.push(lock, fence, queue, offers);
    }
    keys.push(commitKey(name, value, rules));
    // All locks are in one slot, so they have the same channel.
    const own = localDelivery.wait ? this.channelOf(keys[0] as string) : '';
    const args = [leasesText(leases), own];
    appendCommands(keys, args, commands);
    const subject = { kind: 'lock', name } as const;
    const read = (raw: unknown) => refusalIn(raw) ?? this.committed(raw, own);
    const send = (its: CallLimits) =>
      this.runner.run({ script: scripts.commit, keys, args, limits: its, subject, late: read }, read);
    return own === '' ? send(limits) : localDelivery.watchRelease(limits, send);
  }

  private committed(raw: unknown, own: string): Committed {
    const [word, releases, ...results] = raw as unknown[];
    const status = String(word);
    const released = texts(releases).map((text) => {
      const reply = this.localDelivery.released(own, text);
      // The earlier copy has released it.
      return isGone(reply) ? 'released' : reply;
    });
    return {
      status: status === 'done' ? status : 'again',
      hadFailed: status === 'failed',
      results,
      released,
    };
  }
}

export function assertNoLockAmong(commands: readonly Guarded[], locks: readonly string[]): void {
  // A set has to hash each key, which does not pay for one lock.
  const many = locks.length > 1 ? new Set(locks) : undefined;
  for (const command of commands)
    for (const key of keysOf(command))
      if (many?.has(key) ?? key === locks[0])
        throw argumentError(
          `transact: ${quote(key)} is the key of the lock itself, so it cannot hold data; create the instance with a prefix, as in new Holdfast(redis, { prefix: 'lock' }), or give the lock another name`,
        );
}

function leasesText(leases: GuardedLeases): string {
  let text = '';
  for (const { value, cooldownMs, takenMs } of leases) text += `${value} ${cooldownMs} ${takenMs} `;
  return text;
}

function refusalIn(raw: unknown): Refusal | undefined {
  const [word, number] = raw as unknown[];
  const status = String(word);
  return isGone(status) ? { status, index: Number(number) - 1 } : undefined;
}
