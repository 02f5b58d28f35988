/** Reads the key metadata that the rules need. Read-only, pipelined, and bounded in size. */
import type { Redis } from 'ioredis';
import { type Page, pipelined } from '../inspect/scan.ts';
import { isHelperKey } from '../internal.ts';
import { withFieldExpiry } from './field-expiry.ts';
import { libraryByName } from './layouts.ts';
import { nameHints } from './names.ts';
import { typesOf } from './types.ts';

export interface Observed {
  readonly key: string;
  readonly type: string;
  /** `undefined` = no expiry. For a hash, it may be that of its fields. */
  readonly ttlMs: number | undefined;
  /**
   * The time since the last read or write; `undefined` if the server does not know it (with an LFU policy, or
   * for a small number), or if our own read has reset it.
   */
  readonly idleMs: number | undefined;
  /** For a string: the first 300 bytes. */
  readonly value?: string;
  readonly size?: number;
  /** For a hash with few fields: their names. */
  readonly fields?: readonly string[];
  /** For a sorted set: the three entries with the lowest scores, and the one with the highest. */
  readonly scores?: readonly Scored[];
  /** For a list: the first hundred entries. */
  readonly items?: readonly string[];
}

interface Scored {
  readonly member: string;
  readonly score: number;
}

const VALUE_END = '299';
const FEW_FIELDS = 16;

/** What is known about a key before its expiry has been read. */
export type Contents = Omit<Observed, 'ttlMs' | 'idleMs'>;

export interface Observer {
  readonly redis: Redis;
  /** Whether our reads leave idle times alone. */
  readonly noTouch: boolean;
  /** Whether the contents give a lock away, although its name does not. */
  isSuspect(contents: Contents): boolean;
}

/**
 * Takes a few round trips per page, and leaves out keys that cannot be locks. Most keys have an ordinary
 * name, and cost only the read of their contents: one command for a string, and none for a list or a set.
 */
export async function observe(
  observer: Observer,
  scanned: readonly string[],
  page: Page,
): Promise<Observed[]> {
  const keys = scanned.filter((key) => !isHelperKey(key, ''));
  const types = await typesOf(observer.redis, keys, page);
  const named: Contents[] = [];
  const others: Contents[] = [];
  for (const [i, key] of keys.entries()) {
    const type = types[i] ?? '';
    if (SIZE[type] !== undefined) (hasLockName(key) ? named : others).push({ key, type });
  }
  return (await Promise.all([byName(observer, named), byContents(observer, others)])).flat();
}

function hasLockName(key: string): boolean {
  const { lock, semaphore } = nameHints(key);
  return lock || semaphore || libraryByName(key) !== undefined;
}

/** The idle time comes first, since reading the contents may reset it. */
async function byName({ redis }: Observer, keys: readonly Contents[]): Promise<Observed[]> {
  const timed = await withTimes(redis, keys, true);
  const read = await withContents(redis, await withSizes(redis, timed));
  return (await withFieldExpiry(redis, read)).map(withoutSharedIdleTime);
}

async function byContents(
  { redis, noTouch, isSuspect }: Observer,
  keys: readonly Contents[],
): Promise<Observed[]> {
  const ofType = (wanted: string) => keys.filter(({ type }) => type === wanted);
  const hashes = await withSizes(redis, ofType('hash'));
  const read = await withContents(redis, [...ofType('string'), ...ofType('zset'), ...hashes]);
  const suspects = await withFieldExpiry(redis, await withTimes(redis, read.filter(isSuspect), noTouch));
  // An ordinary name and an expiry suggest ordinary data. But Holdfast's locks can have any name.
  return suspects.filter(
    ({ type, ttlMs, value }) => ttlMs === undefined || type === 'zset' || value?.startsWith('hf1-'),
  );
}

/** Leaves out the keys that are gone. */
async function withTimes(redis: Redis, keys: readonly Contents[], idle: boolean): Promise<Observed[]> {
  const [ttls, idles] = await Promise.all([
    pipelined(redis, keys, ({ key }) => ['PTTL', key]),
    pipelined(redis, idle ? keys : [], ({ key }) => ['OBJECT', 'IDLETIME', key]),
  ]);
  return keys
    .map((one, i) => ({
      ...one,
      ttlMs: Number(ttls[i]) < 0 ? undefined : Number(ttls[i]),
      idleMs: typeof idles[i] === 'number' ? Number(idles[i]) * 1_000 : undefined,
    }))
    .filter((_, i) => ttls[i] !== -2);
}

async function withSizes<T extends Contents>(redis: Redis, keys: readonly T[]): Promise<T[]> {
  const sizes = await pipelined(redis, keys, ({ key, type }) => [SIZE[type] ?? 'EXISTS', key]);
  return keys.map((one, i) => ({ ...one, size: Number(sizes[i] ?? 0) }));
}

async function withContents<T extends Contents>(redis: Redis, keys: readonly T[]): Promise<T[]> {
  const commands = keys.map(contentCommands);
  const replies = (await pipelined(redis, commands.flat(), (command) => command)).values();
  return keys.map((one, i) => {
    const [content, top] = commands[i]?.map(() => replies.next().value) ?? [];
    return { ...one, ...contentOf(one.type, content, top) };
  });
}

const SIZE: Record<string, string | undefined> = {
  string: 'STRLEN',
  hash: 'HLEN',
  zset: 'ZCARD',
  list: 'LLEN',
  set: 'SCARD',
};

function contentCommands({ key, type, size = 0 }: Contents): string[][] {
  if (type === 'string') return [['GETRANGE', key, '0', VALUE_END]];
  if (type === 'hash') return size <= FEW_FIELDS ? [['HKEYS', key]] : [];
  if (type === 'list') return [['LRANGE', key, '0', '99']];
  if (type !== 'zset') return [];
  return [
    ['ZRANGE', key, '0', '2', 'WITHSCORES'],
    ['ZRANGE', key, '-1', '-1', 'WITHSCORES'],
  ];
}

function contentOf(type: string, content: unknown, top: unknown): Partial<Contents> {
  if (type === 'string') return { value: String(content ?? '') };
  if (type === 'hash') return Array.isArray(content) ? { fields: content.map(String) } : {};
  if (type === 'list') return { items: ((content ?? []) as unknown[]).map(String) };
  if (type === 'zset') return { scores: [...scored(content), ...scored(top)] };
  return {};
}

/** Redis shares one object among all keys with the same small integer, so their idle time is meaningless. */
function withoutSharedIdleTime(observed: Observed): Observed {
  return /^(0|[1-9]\d{0,3})$/.test(observed.value ?? '') ? { ...observed, idleMs: undefined } : observed;
}

function scored(flat: unknown): Scored[] {
  const texts = Array.isArray(flat) ? flat.map(String) : [];
  const all: Scored[] = [];
  for (let i = 0; i + 1 < texts.length; i += 2)
    all.push({ member: texts[i] ?? '', score: Number(texts[i + 1]) });
  return all;
}
