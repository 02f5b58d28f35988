/** Learns the types of a page of keys without a command for each of them. */
import type { Redis } from 'ioredis';
import { type Page, pipelined } from '../inspect/scan.ts';

const COMMON_TYPES = ['string', 'hash', 'zset', 'list', 'set'];
/** For fewer keys than this, TYPE costs the server less than another SCAN. */
const FEW_KEYS = 50;

/** Repeats the page's SCAN with a TYPE filter. Keys that the repetitions miss are asked one by one. */
export async function typesOf(redis: Redis, keys: readonly string[], { args }: Page): Promise<string[]> {
  const types = new Map<string, string>();
  let unknown = keys;
  for (const type of COMMON_TYPES) {
    if (unknown.length < FEW_KEYS) break;
    const [reply] = await pipelined(redis, [type], () => ['SCAN', ...args, 'TYPE', type]);
    // A server without the filter has replied with an error.
    if (reply === undefined) break;
    for (const key of (reply as [string, string[]])[1]) types.set(key, type);
    unknown = unknown.filter((key) => !types.has(key));
  }
  const replies = await pipelined(redis, unknown, (key) => ['TYPE', key]);
  for (const [i, key] of unknown.entries()) types.set(key, String(replies[i]));
  return keys.map((key) => types.get(key) ?? 'none');
}
