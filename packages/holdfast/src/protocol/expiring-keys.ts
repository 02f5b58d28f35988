/**
 * Keys that a transaction has read, and that may expire before it writes them. `lua/parts/expired-keys.lua`
 * says what the server does then.
 */
import type { Guarded } from './command-keys.ts';

export interface ExpiringKey {
  readonly key: string;
  /** When it expires, in ms of the server's clock. */
  readonly atMs: string;
  /** Its value, encoded by the server; `''` unless it is small and expires soon. */
  readonly copy: string;
}

export interface ExpiringWrite extends ExpiringKey {
  /** Its position among the keys of all writes. */
  readonly index: number;
  /** Whether the writes change nothing but its value, which expires with it. */
  mayDrop: boolean;
}

const IN_PLACE =
  /^(INCR|DECR|INCRBY|DECRBY|H?INCRBYFLOAT|APPEND|SETRANGE|SETBIT|BITFIELD|HM?SET|HSETNX|HINCRBY|HDEL|[LR]PUSHX?|[LR]POP|LTRIM|LREM|[SZX]ADD|[SZ]REM|SPOP|ZINCRBY|ZREMRANGEBY\w+|ZPOP\w+|PFADD|GEOADD|XTRIM|XDEL)$/i;
const REPLACING = /^(P?SETEX|MSET|GETSET|DEL|UNLINK)$/i;

const isSet = ({ command }: Guarded): boolean => command.toUpperCase() === 'SET';
const hasOption = ({ args }: Guarded, option: RegExp): boolean =>
  args.slice(1).some((one) => option.test(one));

function replaces(write: Guarded): boolean {
  return isSet(write) ? !hasOption(write, /^(NX|XX|KEEPTTL|IF\w+)$/i) : REPLACING.test(write.command);
}

function changesInPlace(write: Guarded): boolean {
  return isSet(write) ? hasOption(write, /^KEEPTTL$/i) : IN_PLACE.test(write.command);
}

/**
 * The keys whose expiry would change what the writes do.
 * @param writes with all of their keys in `keys`
 */
export function expiringWrites(
  expiring: readonly ExpiringKey[],
  writes: readonly Guarded[],
): ExpiringWrite[] {
  if (expiring.length === 0) return [];
  const unwritten = new Map(expiring.map((one) => [one.key, one]));
  const written = new Map<string, ExpiringWrite>();
  const setAnew = new Set<string>();
  let index = 0;
  for (const write of writes)
    for (const key of write.keys) {
      const first = unwritten.get(key);
      unwritten.delete(key);
      if (first !== undefined && !replaces(write))
        written.set(key, { ...first, index, mayDrop: !setAnew.has(key) });
      // A SET may fail, and then a later write finds the old value.
      else if (first?.copy && /SET/i.test(write.command)) {
        unwritten.set(key, first);
        setAnew.add(key);
      }
      const one = written.get(key);
      if (one !== undefined && !changesInPlace(write)) one.mayDrop = false;
      index++;
    }
  return [...written.values()];
}
