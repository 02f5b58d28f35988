/** Finds locks and semaphores with a bounded SCAN. KEYS would block the server. */
import type { Redis } from 'ioredis';
import {
  isHelperKey,
  isKeyDenied,
  isParkingRecordKey,
  type Kind,
  keyPattern,
  nameOfKey,
  parseHelperKey,
  prefixOfHelperKey,
} from '../internal.ts';

/** How many keys the server examines in one call. That takes a few hundred microseconds. */
const BATCH = 1_000;
/** How many batches are classified while the scan goes on. */
const BATCHES_IN_FLIGHT = 4;

export interface Bounds {
  readonly maxKeys: number;
  readonly withinMs: number;
}

/** The limit that truncated a scan. */
export type Truncation = 'keys' | 'time';

export interface Found {
  readonly key: string;
  readonly name: string;
  /** `slots`: a semaphore as one node of a quorum stores it. */
  readonly kind: Kind | 'slots';
  /** Whether the scan came across a queue for it. */
  readonly queued?: boolean;
}

export function kindOf({ kind }: Pick<Found, 'kind'>): Kind {
  return kind === 'slots' ? 'semaphore' : kind;
}

export interface Scan {
  readonly found: readonly Found[];
  readonly looked: number;
  readonly cut: Truncation | undefined;
  /** How many keys the user may not read. */
  readonly denied: number;
  /** The prefixes of the helper keys that it came across. */
  readonly prefixes?: readonly string[];
  /** The keys of the parking records that it came across. */
  readonly parkingRecords?: readonly string[];
  /** The primaries of a Cluster that could not be read; `undefined` if there are none. */
  readonly unreachable?: readonly string[] | undefined;
}

export interface ScanOptions extends Bounds {
  readonly pattern: string;
  /** Continues an earlier scan. */
  readonly cursor?: string;
  /** Visits only keys of this type. Those that the server skips then count towards `maxKeys`, too. */
  readonly type?: string | undefined;
}

export interface Page {
  /** The arguments of the SCAN that returned it. */
  readonly args: readonly string[];
  /** About how many keys the server has examined so far. */
  readonly looked: number;
}

/**
 * Calls `visit` for each batch of keys, one after the other. `maxKeys` bounds the keys that are visited:
 * those that do not match the pattern cost the server a fraction of a microsecond each, so a pattern finds
 * its keys among millions.
 */
export async function scanKeys(
  redis: Redis,
  { pattern, maxKeys, withinMs, cursor = '0', type }: ScanOptions,
  visit: (keys: readonly string[], page: Page) => Promise<void>,
): Promise<{ looked: number; cut: Truncation | undefined; cursor: string }> {
  const until = performance.now() + withinMs;
  const filter = [
    ...(pattern === '*' ? [] : ['MATCH', pattern]),
    ...(type === undefined ? [] : ['TYPE', type]),
  ];
  let looked = 0;
  let visited = 0;
  do {
    if (visited >= maxKeys) return { looked, cut: 'keys', cursor };
    if (performance.now() >= until) return { looked, cut: 'time', cursor };
    const count = Math.min(BATCH, maxKeys - visited);
    const args = [cursor, ...filter, 'COUNT', String(count)];
    const [next, keys] = (await redis.call('SCAN', ...args)) as [string, string[]];
    cursor = next;
    visited += type === undefined ? keys.length : count;
    looked += filter.length > 0 ? count : keys.length;
    await visit(keys, { args, looked });
  } while (cursor !== '0');
  return { looked, cut: undefined, cursor };
}

/** The size of the database, if the user may ask. The documented ACL rule has INFO, but not DBSIZE. */
export async function keyCount(redis: Redis): Promise<number | undefined> {
  const info = await redis.info('keyspace').catch(() => '');
  const [, keys] = new RegExp(`^db${redis.options.db ?? 0}:keys=(\\d+)`, 'm').exec(info) ?? [];
  if (keys !== undefined) return Number(keys);
  return info.includes('# Keyspace') ? 0 : undefined;
}

export async function scanLocks(
  redis: Redis,
  prefix: string,
  pattern: string,
  bounds: Bounds,
): Promise<Scan> {
  const finder = new LockFinder(redis, prefix);
  const search = { pattern: keyPattern(pattern, prefix), ...bounds };
  const { looked, cut } = await scanKeys(redis, search, (keys) => finder.add(keys));
  const result = await finder.result();
  // With a pattern, SCAN does not tell how many keys it has examined, and `looked` is rounded up.
  const size = search.pattern === '*' ? undefined : await keyCount(redis);
  return { ...result, looked: Math.min(looked, size ?? looked), cut };
}

/** Collects the locks among the keys of one server. */
export class LockFinder {
  private readonly found = new Map<string, Found>();
  private readonly queued: Set<string>;
  private readonly inFlight: Promise<void>[] = [];
  private readonly prefixes = new Set<string>();
  private readonly parkingRecords: string[] = [];
  private denied = 0;

  /** @param queued main keys that are already known to have a queue */
  constructor(
    private readonly redis: Redis,
    private readonly prefix: string,
    queued: Iterable<string> = [],
  ) {
    this.queued = new Set(queued);
  }

  /** Resolves as soon as there is room for more keys. */
  async add(keys: readonly string[]): Promise<void> {
    for (let from = 0; from < keys.length; from += BATCH) {
      const batch = this.classify(keys.slice(from, from + BATCH));
      // Its failure is thrown when it is awaited.
      batch.catch(() => {});
      if (this.inFlight.push(batch) > BATCHES_IN_FLIGHT) await this.inFlight.shift();
    }
  }

  async result(): Promise<Pick<Scan, 'found' | 'denied' | 'prefixes' | 'parkingRecords'>> {
    await Promise.all(this.inFlight);
    const found = [...this.found.values()].map((one) => ({ ...one, queued: this.queued.has(one.key) }));
    return { found, denied: this.denied, prefixes: [...this.prefixes], parkingRecords: this.parkingRecords };
  }

  private async classify(keys: readonly string[]): Promise<void> {
    const { redis, prefix, found } = this;
    for (const helper of keys.map((key) => parseHelperKey(key)))
      if (helper?.isQueue) this.queued.add(helper.mainKey);
    for (const seen of keys.map(prefixOfHelperKey)) if (seen !== undefined) this.prefixes.add(seen);
    this.parkingRecords.push(...keys.filter(isParkingRecordKey));
    const mains = [...new Set(keys)].filter((key) => !isHelperKey(key, prefix) && !found.has(key));
    const heads = await pipelined(redis, mains, (key) => ['GETRANGE', key, '0', '3'], DENIED);
    this.denied += heads.filter((head) => head === DENIED).length;
    for (const one of await classifyKeys(redis, mains, heads, prefix)) found.set(one.key, one);
  }
}

const DENIED = Symbol('denied');

/**
 * Picks out locks and semaphores. Most keys are strings and need only GETRANGE, which fails for the other
 * types.
 */
async function classifyKeys(
  redis: Redis,
  keys: readonly string[],
  heads: readonly unknown[],
  prefix: string,
): Promise<Found[]> {
  const others = keys.filter((_, i) => heads[i] === undefined);
  const types = await pipelined(redis, others, (key) => ['TYPE', key]);
  const probes = others.flatMap((key, i) =>
    (TYPE_PROBES[String(types[i])] ?? []).map((probe) => ({ key, ...probe })),
  );
  const replies = await pipelined(redis, probes, ({ key, command }) => command(key));
  const found = (key: string, kind: Found['kind']) => ({ key, kind, name: nameOfKey(key, prefix) });
  return [
    ...keys.filter((_, i) => heads[i] === 'hf1-').map((key) => found(key, 'lock')),
    ...probes.flatMap(({ key, kindOf }, i) => {
      const kind = kindOf(replies[i]);
      return kind === undefined ? [] : [found(key, kind)];
    }),
  ];
}

interface TypeProbe {
  command(key: string): string[];
  /** `undefined` if Holdfast did not make the key. */
  kindOf(reply: unknown): Found['kind'] | undefined;
}

const hasMember = (member: string, kind: Found['kind']): TypeProbe => ({
  command: (key) => ['ZSCORE', key, member],
  kindOf: (reply) => (typeof reply === 'string' ? kind : undefined),
});

const TYPE_PROBES: Record<string, readonly TypeProbe[] | undefined> = {
  // Redis 6.0 has no ZMSCORE.
  zset: [hasMember('#limit', 'semaphore'), hasMember('#weight', 'read-write lock')],
  hash: [
    {
      command: (key) => ['HGET', key, 'limit'],
      kindOf: (reply) => (/^\d+ \d+$/.test(String(reply)) ? 'slots' : undefined),
    },
  ],
};

/**
 * Pipelines one command per item. An error reply, e.g. for a key that just changed type, yields `undefined`.
 * @param ifKeyDenied the result for a key that the user may not read; without it, such a key is an error
 */
export async function pipelined<T>(
  redis: Redis,
  items: readonly T[],
  command: (item: T) => readonly string[],
  ifKeyDenied?: symbol,
): Promise<unknown[]> {
  if (items.length === 0) return [];
  const pipeline = redis.pipeline();
  for (const item of items) {
    const [name = '', ...args] = command(item);
    pipeline.call(name, ...args);
  }
  const replies = await pipeline.exec();
  return (replies ?? []).map(([error, value]) => {
    if (error === null) return value;
    if (ifKeyDenied !== undefined && isKeyDenied(error)) return ifKeyDenied;
    // Without a reply, nothing is known about the key.
    if (error.name !== 'ReplyError' || /^(NOPERM|MOVED|LOADING|BUSY|CLUSTERDOWN)/.test(error.message))
      throw error;
    return undefined;
  });
}
