/**
 * The key in which one node of a quorum remembers the tokens of all locks
 * (`lua/parts/quorum-lock/shared-fence.lua`), and whether scripts may touch it. A Cluster, a service that
 * checks slots and a narrow ACL rule all refuse a script that names it, before the script runs.
 */
import { GivenUpError, ServerRefusedError, type Subject } from '../../errors.ts';
import { isPermissionMissing, isRecoverable } from '../../failure/classify.ts';
import { crc16 } from '../../protocol/hash-slot.ts';
import type { CallLimits } from '../target.ts';

const GROUPS = 4_096;

/** A lock's place in the shared fence. */
export interface FenceShare {
  readonly key: string;
  readonly group: string;
}

/** The member for a name. A hash tag does not count, or all names with that tag would be in one group. */
export function fenceGroup(name: string): string {
  return String(crc16(Buffer.from(name)) % GROUPS);
}

export class SharedFence {
  /** Whether a script has run with the key. */
  private isProven = false;

  /** @param key `undefined` if it is known that scripts may not touch it */
  constructor(private key: string | undefined) {}

  /** Runs a script with the key. If the node refuses that, this and all later scripts do without. */
  run<T>(
    group: string,
    { limits, subject }: { readonly limits: CallLimits; readonly subject: Subject },
    send: (share?: FenceShare) => Promise<T>,
  ): Promise<T> {
    const { key } = this;
    if (key === undefined) return send();
    return send({ key, group }).then(this.prove, async (error: unknown) => {
      if (!this.mayBeCause(error)) throw error;
      if (limits.isCancelled?.()) throw new GivenUpError(subject, error);
      // If this is refused too, the key was not the cause.
      const reply = await send();
      this.key = undefined;
      return reply;
    });
  }

  private readonly prove = <T>(reply: T): T => {
    this.isProven = true;
    return reply;
  };

  /** Services have their own texts for keys in different slots. The first names may have shared its slot. */
  private mayBeCause(error: unknown): boolean {
    if (!(error instanceof ServerRefusedError) || isRecoverable(error)) return false;
    return !this.isProven || isPermissionMissing(error) || /slot|shard/i.test(String(error.cause));
  }
}
