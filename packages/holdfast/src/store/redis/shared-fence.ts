/**
 * Decides whether the scripts on one node of a quorum use the "shared fence". That is a single key in which
 * the node remembers the highest token of each group of names, so that each name's own record can expire
 * early (`lua/parts/quorum-lock/shared-fence.lua`). The scripts also work without it.
 *
 * A Cluster, a service that checks slots and a narrow ACL rule all refuse a script that names the key, before
 * the script runs. So `RedisVoter` and `RedisSlots` send their scripts through this class, which repeats a refused one without
 * the key. An error is "vague" if it does not mention permissions, slots or shards. It may then be a proxy's
 * temporary failure, so the script is first tried with the key once more.
 *
 * The key starts as "untested". It is "proven" once it is known to work, "suspect" if it may be the cause of
 * refusals, and "disabled" once scripts no longer name it:
 *
 *     from               event                                                  to
 *     untested, suspect  a script runs with the key                             proven
 *     untested           a script runs only without it, after vague errors      suspect
 *     suspect            the same happens to a script that was sent later       disabled
 *     any                a script runs only without it, after a clear error     disabled
 *     any                both probes of `probeAround` are refused               disabled
 */
import { GivenUpError, ServerRefusedError } from '../../errors.ts';
import { isPermissionMissing, isRecoverable } from '../../failure/classify.ts';
import { scripts } from '../../lua/generated-all.ts';
import type { Script } from '../../lua/script.ts';
import { crc16 } from '../../protocol/hash-slot.ts';
import type { Call } from './pending-call.ts';
import type { ScriptRunner } from './script-runner.ts';

const GROUPS = 4_096;

/** A lock's place in the shared fence. */
export interface FenceShare {
  readonly key: string;
  readonly group: string;
}

/** Sends a script, with the shared fence as its last key if that is given. */
type Send<T> = (key?: string) => Promise<T>;

/**
 * Returns the group of a name, which is its member in the shared fence. The whole name is hashed, since
 * otherwise all names with the same hash tag would be in one group.
 */
export function fenceGroup(name: string): string {
  return String(crc16(Buffer.from(name)) % GROUPS);
}

export class SharedFence {
  /** Set for good once a script has run with the key. */
  private isProven = false;
  /** Set for good once a script was refused with the key, and has then run without it. */
  private isSuspect = false;

  /** @param key the key of the shared fence. It is `undefined` in the state "disabled", which is final. */
  constructor(private key: string | undefined) {}

  /**
   * Runs the node's first script, and finds out in the same round trip whether the key is refused, so that
   * the first vote does not have to. Each attempt is sent between two probes. If it succeeds while both
   * probes are refused, the cause is the key rather than a temporary failure.
   * @param first runs the script without the key
   * @param probe runs the same script once, with the key
   */
  async probeAround<T>(
    first: (beforeRetry?: () => void) => Promise<T>,
    probe: (key: string) => Promise<unknown>,
  ): Promise<T> {
    const { key } = this;
    if (key === undefined) return first();
    const isRefused = () => probe(key).then(() => false, isRefusal);
    // The attempt is sent synchronously after this function, so the probe in the microtask follows it.
    const probeTwice = () => Promise.all([isRefused(), Promise.resolve().then(isRefused)]);
    let refusals = probeTwice();
    const reply = await first(() => {
      refusals = probeTwice();
    });
    if ((await refusals).every(Boolean)) this.key = undefined;
    return reply;
  }

  /** Runs a script by the rules of `run`. The key, and with it any `group`, follow the script's own. */
  script(
    runner: ScriptRunner,
    script: Script,
    {
      keys,
      args,
      group,
    }: { readonly keys: readonly string[]; readonly args: readonly string[]; readonly group?: string },
    call: Call,
  ): Promise<unknown> {
    const send = (key?: string) =>
      key === undefined
        ? runner.script(script, keys, args, call)
        : runner.script(script, [...keys, key], group === undefined ? args : [...args, group], call);
    const probe = (key?: string) =>
      runner.script(scripts.keyType, key === undefined ? keys : [...keys, key], [], {
        limits: { deadlineAt: call.limits.deadlineAt },
      });
    return this.run(call, send, probe);
  }

  /**
   * Runs a script with the key, unless the key is disabled. After a refusal, `recover` sends the script
   * again.
   * @param probe runs a read-only script with the same keys. It replaces `send` once the call is cancelled,
   *   because a repeated vote would then arrive after the attempt's release.
   */
  run<T>(call: Call, send: Send<T>, probe?: Send<unknown>): Promise<T> {
    const { key, isSuspect } = this;
    if (key === undefined) return send();
    return send(key).then(this.prove, async (refusal: unknown) => {
      if (!isRefusal(refusal)) throw refusal;
      const sendIfWanted = async (keyToTry?: string): Promise<{ reply: T } | undefined> => {
        if (!call.limits.isCancelled?.()) return { reply: await send(keyToTry) };
        if (probe === undefined) throw new GivenUpError(call.subject, refusal);
        await probe(keyToTry);
        return undefined;
      };
      const sent = await this.recover(refusal, key, isSuspect, sendIfWanted);
      if (sent === undefined) throw new GivenUpError(call.subject, refusal);
      return sent.reply;
    });
  }

  /**
   * Runs a release, with the key only if that is proven to work. A release has to succeed at its first
   * request, because its caller may disconnect before a second one.
   */
  release<T>(call: Call, send: Send<T>): Promise<T> {
    return this.isProven ? this.run(call, send) : send();
  }

  /**
   * Sends a refused script again to find out whether the key was the cause, and disables the key if so.
   * @param wasSuspect `isSuspect` when the refused request was sent
   */
  private async recover<T>(
    refusal: ServerRefusedError,
    key: string,
    wasSuspect: boolean,
    send: Send<T>,
  ): Promise<T> {
    let error = refusal;
    // A vague error may be a service's own text for keys in different slots, or a temporary failure.
    if (!namesKeys(error)) {
      if (this.isProven) throw error;
      try {
        return this.prove(await send(key));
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

/** Whether the error is clearly about the script's keys, rather than vague. */
function namesKeys(error: ServerRefusedError): boolean {
  return isPermissionMissing(error) || /slot|shard/i.test(String(error.cause));
}
