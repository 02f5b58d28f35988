/** Sends the scripts of one node of a quorum as part of a tally (`store/tally.ts`). */
import { Script } from '../../lua/script.ts';
import { type KeyRules, tallyKey } from '../../protocol/keys.ts';
import { type Tally, tallyCheck } from '../tally.ts';
import type { ScriptCall } from './script-call.ts';

/** The tally's key comes second, since proxies route by the first one, and the last may be optional. */
const CHECK = tallyCheck('table.remove(KEYS, 2)', 'redis.call');
const checkedScripts = new Map<Script, Script>();

/** The same script, preceded by the tally's check. */
export function tallied(script: Script): Script {
  return checkedScripts.getOrInsertComputed(script, () => new Script(CHECK + script.body, script));
}

export class NodeTally {
  constructor(
    /** The client's place in the quorum's list, from 1. */
    private readonly number: number,
    private readonly rules: KeyRules,
  ) {}

  /** Runs a script for the lock or semaphore `name` through `send`. Rejects if the reply must not count. */
  run(
    tally: Tally,
    name: string,
    { script, keys, args }: ScriptCall,
    send: (call: ScriptCall) => Promise<unknown>,
  ): Promise<unknown> {
    return tally.count(
      send({
        script: tallied(script),
        keys: keys.toSpliced(1, 0, tallyKey(name, tally.id, this.rules)),
        args: [tally.ticket(this.number), ...args],
      }),
    );
  }
}
