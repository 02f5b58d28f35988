/**
 * Keys that a transaction has read, and that may expire before it writes them.
 * `lua/parts/transaction/expired-keys.lua` says what the server does then.
 */
import { type Guarded, keysOf } from './command-keys.ts';

export interface ExpiringKey {
  readonly key: string;
  /** When it expires, in ms of the server's clock. */
  readonly atMs: string;
}

export interface ExpiringWrite extends ExpiringKey {
  /** Its position among the keys of all writes. */
  index: number;
  /** False if a write is meant to remove its expiry, as a plain SET is. */
  keepsExpiry: boolean;
  /** Whether a write moves or combines data between it and another key, which its expiry would spoil. */
  isCombined: boolean;
}

/** Whether the write removes or replaces the expiry of its key at this position, whatever that key holds. */
function resetsExpiry({ command, args }: Guarded, position: number): boolean {
  const name = command.toUpperCase();
  if (name === 'SET') return args.slice(1).every((option) => /^(XX|GET)$/i.test(option));
  if (name === 'GETEX') return /^PERSIST$/i.test(args[0] ?? '');
  if (/STORE$|^BITOP$/.test(name)) return position === 0;
  if (/^(RENAME|COPY|SORT|GEORADIUS)/.test(name)) return position === 1;
  return /^(MSET|GETSET|DEL|UNLINK|GETDEL|PERSIST)$/.test(name);
}

/** The keys whose expiry would change what the writes do. */
export function expiringWrites(
  expiring: readonly ExpiringKey[],
  writes: readonly Guarded[],
): ExpiringWrite[] {
  if (expiring.length === 0) return [];
  const byKey = new Map<string, ExpiringWrite>(
    expiring.map(({ key, atMs }) => [key, { key, atMs, index: -1, keepsExpiry: true, isCombined: false }]),
  );
  let index = -1;
  for (const write of writes) {
    const keys = keysOf(write);
    for (const [position, key] of keys.entries()) {
      index++;
      const one = byKey.get(key);
      if (one === undefined) continue;
      one.index = index;
      if (resetsExpiry(write, position)) one.keepsExpiry = false;
      else if (keys.length > 1) one.isCombined = true;
    }
  }
  return [...byKey.values()].filter((one) => one.index >= 0 && (one.keepsExpiry || one.isCombined));
}
