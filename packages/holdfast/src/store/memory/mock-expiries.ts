/** Keys that vanish during a transaction in memory. It mirrors `run-reads.lua` and `expired-keys.lua`. */
import { ServerRefusedError, type Subject } from '../../errors.ts';
import type { ExpiringKey, ExpiringWrite } from '../../protocol/expiring-keys.ts';
import { quote } from '../../util/messages.ts';
import type { MockData } from './mock-data.ts';

async function ask(data: MockData, command: string, key: string, ...args: string[]): Promise<number> {
  return Number((await data.run([{ command, keys: [key], args }]))[1]);
}

/** Those of the keys that have an expiry. The mock's clock is `Date`. */
export async function expiriesOf(data: MockData, keys: readonly string[]): Promise<ExpiringKey[]> {
  const now = Date.now();
  const found = keys.map(async (key) => {
    const leftMs = await ask(data, 'PTTL', key);
    return leftMs >= 0 ? [{ key, atMs: String(now + leftMs) }] : [];
  });
  return (await Promise.all(found)).flat();
}

/**
 * Call this before the writes, and its result after them.
 * @throws ServerRefusedError if they need a key that has expired
 */
export async function keepExpiries(
  data: MockData,
  expiring: readonly ExpiringWrite[],
  subject: Subject,
): Promise<() => Promise<void>> {
  const counts = await Promise.all(expiring.map(({ key }) => ask(data, 'EXISTS', key)));
  const gone = expiring.filter((_, i) => counts[i] === 0);
  const needed = gone.find(({ isCombined, atMs }) => isCombined && Number(atMs) <= Date.now());
  if (needed !== undefined) {
    const what = `the key ${quote(needed.key)} has expired since it was read; run the transaction again`;
    throw new ServerRefusedError(what, subject, 'EXECABORT');
  }
  return async () => {
    for (const { key, atMs, keepsExpiry } of gone)
      if (keepsExpiry && (await ask(data, 'PTTL', key)) === -1) await ask(data, 'PEXPIREAT', key, atMs);
  };
}
