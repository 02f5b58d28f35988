/** Since Redis 7.4 and Valkey 9, a hash's fields can expire although the key itself has no expiry. */
import type { Redis } from 'ioredis';
import { pipelined } from '../inspect/scan.ts';
import type { Observed } from './observe.ts';
import { OWNER_FIELD } from './values.ts';

/** How many fields of a large hash are checked. */
const SAMPLE = '16';

/**
 * Gives each hash the expiry of its fields, if that is sooner than its own. Its owner fields decide, or all
 * fields if it has none.
 */
export async function withFieldExpiry(redis: Redis, keys: readonly Observed[]): Promise<Observed[]> {
  const hashes = keys.filter(({ type }) => type === 'hash');
  const large = hashes.filter(({ fields }) => fields === undefined);
  const samples = await ask(redis, large, ({ key }) => ['HRANDFIELD', key, SAMPLE]);
  const ttls = await ask(redis, hashes, (hash) => {
    const fields = hash.fields ?? samples.get(hash)?.map(String) ?? [];
    const owners = fields.filter((field) => OWNER_FIELD.test(field));
    const deciding = owners.length > 0 ? owners : fields;
    return ['HPTTL', hash.key, 'FIELDS', String(deciding.length), ...deciding];
  });
  return keys.map((one) => {
    // -1 is a field without an expiry, and -2 one that is gone.
    const ms = ttls.get(one)?.map(Number);
    if (ms === undefined || ms.includes(-1)) return one;
    return { ...one, ttlMs: Math.min(one.ttlMs ?? Infinity, Math.max(0, ...ms)) };
  });
}

/** There is no reply if the server lacks the command, or the user may not run it. */
async function ask(
  redis: Redis,
  hashes: readonly Observed[],
  command: (hash: Observed) => string[],
): Promise<Map<Observed, unknown[] | undefined>> {
  const replies = await pipelined(redis, hashes, command).catch((error: Error) => {
    if (!error.message.startsWith('NOPERM')) throw error;
    return [];
  });
  return new Map(hashes.map((hash, i) => [hash, replies[i] as unknown[] | undefined]));
}
