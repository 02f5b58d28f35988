/**
 * `guard()` and `transact()` for `Holdfast.inMemory({ data })`. Like `guard.lua`, it runs the user's commands
 * only if all their leases are still valid, but it runs them on an ioredis-mock instance. No request is ever
 * resent in memory, so there is no need to number calls or to remember their replies. `StoredGuard` in
 * `store/guard.ts` documents the methods.
 */

import { ServerRefusedError } from '../../errors.ts';
import { keysOf, knownLayout } from '../../protocol/command-keys.ts';
import { type Guarded, withoutClientPrefix } from '../../protocol/guard.ts';
import { type KeyRules, mainKey } from '../../protocol/keys.ts';
import { markNothingWritten } from '../../protocol/nothing-written.ts';
import { monotonicClock } from '../../util/clock.ts';
import { quote } from '../../util/messages.ts';
import {
  type Applied,
  type Committed,
  type GoneLease,
  type GuardedLeases,
  isGoneLease,
  type Role,
  type StoredGuard,
} from '../guard.ts';
import { assertAccepted } from '../redis/command-catalog.ts';
import { assertNoLockAmong } from '../redis/redis-guard.ts';
import type { StoredLock } from '../stored.ts';
import type { CallLimits } from '../target.ts';
import type { MemoryServer } from './memory-server.ts';
import type { MockData } from './mock-data.ts';
import { runStrictly } from './mock-errors.ts';
import { expiriesOf, keepExpiries } from './mock-expiries.ts';

export class MemoryGuard implements StoredGuard {
  constructor(
    private readonly server: MemoryServer,
    private readonly data: MockData,
    private readonly rules: KeyRules,
  ) {}

  assertAccepted(name: string, writes: readonly Guarded[]): void {
    // There is no server to ask about unusual commands, hence the empty answer. `run` checks them with the
    // mock.
    assertAccepted(writes, { kind: 'lock', name }, () => '');
  }

  /**
   * Returns the commands unchanged, since the mock adds its own `keyPrefix`. A command on a lock's key is
   * rejected as it is with a server, so that a unit test notices the mistake.
   */
  forTransaction(names: readonly string[], commands: readonly Guarded[]): readonly Guarded[] {
    const locks = names.map((name) => mainKey(name, this.rules));
    assertNoLockAmong('transact', commands.flatMap(keysOf), locks);
    return commands;
  }

  forGuard(name: string, commands: readonly Guarded[]): readonly Guarded[] {
    const { keyPrefix } = this.data;
    const sent = commands.map((command) => {
      const layout = knownLayout(command);
      return keyPrefix && layout !== undefined ? withoutClientPrefix(command, layout, keyPrefix) : command;
    });
    assertNoLockAmong('guard', sent.flatMap(keysOf), [mainKey(name, this.rules)]);
    return sent;
  }

  async run(
    leases: GuardedLeases,
    _number: number | undefined,
    commands: readonly Guarded[],
    _limits: CallLimits,
    role: Role,
  ): Promise<Applied | GoneLease> {
    const { data } = this;
    const subject = { kind: 'lock', name: leases[0].name } as const;
    const check = await data.commandCheck();
    for (const [i, command] of commands.entries()) {
      const why = check(command);
      if (why === undefined) continue;
      const what = `command ${i + 1} of ${commands.length} (${quote(command.command)}) ${why}, so none of them ran and nothing was written`;
      throw markNothingWritten(new ServerRefusedError(what, subject, 'EXECABORT'));
    }
    const afterWrites = await keepExpiries(data, role.of === 'writes' ? role.expiring : [], subject);
    // Nothing may be awaited between this check and the commands, or a lease could end in between.
    const ended = this.firstEnded(leases);
    if (ended !== undefined) return ended;
    const [results, expiring] = await Promise.all([
      runStrictly(data, commands),
      expiriesOf(data, role.of === 'reads' ? commands.flatMap(keysOf) : []),
    ]);
    await afterWrites();
    return { status: 'done', results, expiring };
  }

  async end(): Promise<void> {}

  /**
   * With a server, the acquire also runs a transaction's reads. In memory there is no round trip to save, so
   * the lock is returned unchanged, and the reads follow the acquire.
   */
  reading(lock: StoredLock): StoredLock {
    return lock;
  }

  /** Runs the writes, but releases nothing. The reply `more` makes each hold send its ordinary release. */
  async commit(
    leases: GuardedLeases,
    commands: readonly Guarded[],
    limits: CallLimits,
    role: Role,
  ): Promise<Committed | GoneLease> {
    const reply = await this.run(leases, undefined, commands, limits, role);
    return isGoneLease(reply) ? reply : { ...reply, hadFailed: false, released: leases.map(() => 'more') };
  }

  /** Finds the first lease that is gone, or of which only the cooldown is left. */
  private firstEnded(leases: GuardedLeases): GoneLease | undefined {
    for (const [index, { name, value, cooldownMs }] of leases.entries()) {
      const state = this.server.names.get(mainKey(name, this.rules));
      state?.dropExpired();
      const lease = state?.find(value);
      if (lease === undefined) return { status: state?.leases.size ? 'lost' : 'expired', index };
      if (lease.expiresAt - monotonicClock.now() <= cooldownMs) return { status: 'expired', index };
    }
    return undefined;
  }
}
