/**
 * Makes each server count once towards the majorities that the drop-ins count without the core. It applies a
 * tally (`store/tally.ts`) to scripts that a server would confirm as often as it is asked.
 */
import { tallyKey } from '../../protocol/keys.ts';
import { type Tally, tallyCheck } from '../../store/tally.ts';
import type { Connection, Evaluate, ScriptCall } from './connection.ts';

/** Runs a script on one server, like `Connection.run`. */
export type Run = (connection: Connection, call: ScriptCall, evaluate?: Evaluate) => Promise<unknown>;

export const runAsIs: Run = (connection, call, evaluate) => connection.run(call, evaluate);

/**
 * The Redis user may have only the original library's permissions, and a server refuses the whole script if it
 * declares a forbidden key. So the key comes as an argument, and moves behind the lock's own if it is denied.
 */
const CHECK = `local function allowedKey(key)
  return type(redis.pcall('get', key)) == 'table' and KEYS[1] .. ':' .. key or key
end
${tallyCheck('allowedKey(table.remove(ARGV, 1))', 'redis.pcall')}`;

/** Returns a `Run` that rejects if another of the `connections` has reached the same server. */
export function talliedRun(connections: readonly Connection[], tally: Tally): Run {
  return (connection, call, evaluate) => {
    const { adapter } = connection;
    const { script, keys, args } = call;
    // A mock gets the script that it expects, and a user's own script may have to begin with its flags.
    if (adapter === undefined || keys[0] === undefined || script.startsWith('#!'))
      return connection.run(call, evaluate);
    const clientPrefix = adapter.keyPrefix;
    const key = clientPrefix + tallyKey(String(keys[0]), tally.id, { prefix: '', clientPrefix });
    const ticket = tally.ticket(connections.indexOf(connection) + 1);
    return tally.count(connection.run({ script: CHECK + script, keys, args: [ticket, key, ...args] }));
  };
}
