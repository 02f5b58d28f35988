/** `guard()` and `transact()` in memory. It mirrors `lua/guard.lua`, and no call is ever repeated. */

import { ServerRefusedError } from '../../errors.ts';
import { keysOf } from '../../protocol/command-keys.ts';
import type { Guarded } from '../../protocol/guard.ts';
import { type KeyRules, mainKey } from '../../protocol/keys.ts';
import { markNothingWritten } from '../../protocol/nothing-written.ts';
import { monotonicClock } from '../../util/clock.ts';
import { quote } from '../../util/messages.ts';
import {
  type Applied,
  type Committed,
  type GuardedLeases,
  isRefusal,
  type Refusal,
  type StoredGuard,
} from '../guard.ts';
import { assertNoLockAmong } from '../redis/redis-guard.ts';
import type { StoredLock } from '../stored.ts';
import type { MemoryServer } from './memory-server.ts';
import type { MockData } from './mock-data.ts';

export class MemoryGuard implements StoredGuard {
  constructor(
    private readonly server: MemoryServer,
    private readonly data: MockData,
    private readonly rules: KeyRules,
  ) {}

  assertReachable(): void {}

  /** The mock adds its own `keyPrefix`. A lock's key is refused here too, so that a unit test notices it. */
  forTransaction(names: readonly string[], commands: readonly Guarded[]): readonly Guarded[] {
    const locks = names.map((name) => mainKey(name, this.rules));
    assertNoLockAmong(commands.flatMap(keysOf), locks);
    return commands;
  }

  async run(
    leases: GuardedLeases,
    _number: number | undefined,
    commands: readonly Guarded[],
  ): Promise<Applied | Refusal> {
    const check = await this.data.commandCheck();
    for (const [i, command] of commands.entries()) {
      const why = check(command);
      if (why === undefined) continue;
      const what = `command ${i + 1} of ${commands.length} (${quote(command.command)}) ${why}, so none of them ran and nothing was written`;
      const subject = { kind: 'lock', name: leases[0].name } as const;
      throw markNothingWritten(new ServerRefusedError(what, subject, 'EXECABORT'));
    }
    // Nothing awaits between this check and the commands.
    return this.firstEnded(leases) ?? { status: 'done', results: await this.data.run(commands) };
  }

  async end(): Promise<void> {}

  /** There is no round trip to save, so the reads follow the acquire. */
  reading(lock: StoredLock): StoredLock {
    return lock;
  }

  /** Leaves the leases to their ordinary release. */
  async commit(leases: GuardedLeases, commands: readonly Guarded[]): Promise<Committed | Refusal> {
    const reply = await this.run(leases, undefined, commands);
    return isRefusal(reply) ? reply : { ...reply, hadFailed: false, released: leases.map(() => 'more') };
  }

  private firstEnded(leases: GuardedLeases): Refusal | undefined {
    for (const [index, { name, value, cooldownMs }] of leases.entries()) {
      const state = this.server.names.get(mainKey(name, this.rules));
      state?.dropEnded();
      const lease = state?.find(value);
      if (lease === undefined) return { status: state?.leases.size ? 'lost' : 'expired', index };
      if (lease.expiresAt - monotonicClock.now() <= cooldownMs) return { status: 'expired', index };
    }
    return undefined;
  }
}
