/**
 * The key in which one node of a quorum remembers the tokens of all locks
 * (`lua/parts/quorum-lock/shared-fence.lua`), and whether scripts may touch it. A Cluster, a service that
 * checks slots and a narrow ACL rule all refuse a script that names it, before the script runs.
 */
import { GivenUpError, ServerRefusedError } from '../../errors.ts';
import { isPermissionMissing, isRecoverable } from '../../failure/classify.ts';
import { crc16 } from '../../protocol/hash-slot.ts';
import type { Call } from './pending-call.ts';

const GROUPS = 4_096;

/** A lock's place in the shared fence. */
export interface FenceShare {
  readonly key: string;
  readonly group: string;
}

/** Sends a script, with the shared fence as its last key if there is a share. */
type Send<T> = (share?: FenceShare) => Promise<T>;

/** The member for a name. A hash tag does not count, or all names with that tag would be in one group. */
export function fenceGroup(name: string): string {
  return String(crc16(Buffer.from(name)) % GROUPS);
}

export class SharedFence {
  /** Whether a script has run with the key. */
  private isProven = false;
  /** Whether a script has run only without the key, after an error that may also just have passed. */
  private isSuspect = false;

  /** @param key `undefined` if it is known that scripts may not touch it */
  constructor(private key: string | undefined) {}

  /**
   * Runs the node's first script, and finds out in the same round trip whether the key is refused, so that the
   * first vote does not have to. Each attempt is sent between two probes, since a proxy's error may just pass.
   * @param probe runs the same script once, with this further key
   */
  async probeAround<T>(
    first: (beforeRetry?: () => void) => Promise<T>,
    probe: (key: string) => Promise<unknown>,
  ): Promise<T> {
    const { key } = this;
    if (key === undefined) return first();
    const isRefused = () => probe(key).then(() => false, isRefusal);
    // One probe now, and one after the attempt, which is sent in this turn.
    const probeTwice = () => Promise.all([isRefused(), Promise.resolve().then(isRefused)]);
    let refusals = probeTwice();
    const reply = await first(() => {
      refusals = probeTwice();
    });
    if ((await refusals).every(Boolean)) this.key = undefined;
    return reply;
  }

  /**
   * Runs a script with the key. If the node refuses that, this and all later scripts do without.
   * @param probe runs a read-only script with the same keys. It takes the place of further requests for an
   *   attempt that is over, which would arrive after its release.
   */
  run<T>(group: string, call: Call, send: Send<T>, probe?: Send<unknown>): Promise<T> {
    const { key, isSuspect } = this;
    if (key === undefined) return send();
    const share = { key, group };
    return send(share).then(this.prove, async (refusal: unknown) => {
      if (!isRefusal(refusal)) throw refusal;
      const sendIfWanted = async (its?: FenceShare): Promise<{ reply: T } | undefined> => {
        if (!call.limits.isCancelled?.()) return { reply: await send(its) };
        if (probe === undefined) throw new GivenUpError(call.subject, refusal);
        await probe(its);
        return undefined;
      };
      const sent = await this.recover(refusal, share, isSuspect, sendIfWanted);
      if (sent === undefined) throw new GivenUpError(call.subject, refusal);
      return sent.reply;
    });
  }

  /**
   * The same for a release, which does not find out whether the key is allowed: its caller may disconnect
   * before a second request.
   */
  release<T>(group: string, call: Call, send: Send<T>): Promise<T> {
    return this.isProven ? this.run(group, call, send) : send();
  }

  /**
   * Finds out whether the key has caused a refusal, and drops it if so.
   * @param wasSuspect `isSuspect` when the refused request was sent
   */
  private async recover<T>(
    refusal: ServerRefusedError,
    share: FenceShare,
    wasSuspect: boolean,
    send: Send<T>,
  ): Promise<T> {
    let error = refusal;
    // Services have their own texts for keys in different slots. But a proxy's error may also just pass.
    if (!namesKeys(error)) {
      if (this.isProven) throw error;
      try {
        return this.prove(await send(share));
      } catch (again) {
        if (!isRefusal(again)) throw again;
        error = again;
      }
    }
    // If this is refused too, the key was not the cause.
    const reply = await send();
    if (wasSuspect || namesKeys(error)) this.key = undefined;
    this.isSuspect = true;
    return reply;
  }

  private readonly prove = <T>(reply: T): T => {
    this.isProven = true;
    return reply;
  };
}

function isRefusal(error: unknown): error is ServerRefusedError {
  return error instanceof ServerRefusedError && !isRecoverable(error);
}

function namesKeys(error: ServerRefusedError): boolean {
  return isPermissionMissing(error) || /slot|shard/i.test(String(error.cause));
}
