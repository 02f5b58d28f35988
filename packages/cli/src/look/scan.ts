/** Finds locks and semaphores with a bounded SCAN. KEYS would block the server. */
import type { Redis } from 'ioredis';
import { isHelperKey, type Kind, keyPattern, nameOfKey } from '../internal.ts';

/** How many keys the server examines in one call. That takes a few hundred microseconds. */
const BATCH = 1_000;

export interface Bounds {
  readonly maxKeys: number;
  readonly withinMs: number;
}

/** The limit that truncated a scan. */
export type Cut = 'keys' | 'time';

export interface Found {
  readonly name: string;
  /** `slots`: a semaphore as one node of a quorum stores it. */
  readonly kind: Kind | 'slots';
}

export interface Scan {
  readonly found: readonly Found[];
  readonly looked: number;
  readonly cut: Cut | undefined;
}

/**
 * Calls `visit` for each batch of keys, one after the other. `maxKeys` bounds the keys that are visited: those that do not match the pattern cost the server
 * a fraction of a microsecond each, so a pattern finds its keys among millions.
 */
export async function scanKeys(
  redis: Redis,
  { pattern, maxKeys, withinMs }: Bounds & { readonly pattern: string },
  visit: (keys: readonly string[]) => Promise<void>,
): Promise<{ looked: number; cut: Cut | undefined }> {
  const until = performance.now() + withinMs;
  const match = pattern === '*' ? [] : ['MATCH', pattern];
  let cursor = '0';
  let looked = 0;
  let visited = 0;
  do {
    if (visited >= maxKeys) return { looked, cut: 'keys' };
    if (performance.now() >= until) return { looked, cut: 'time' };
    const count = Math.min(BATCH, maxKeys - visited);
    const reply = await redis.call('SCAN', cursor, ...match, 'COUNT', String(count));
    const [next, keys] = reply as [string, string[]];
    await visit(keys);
    cursor = next;
    visited += keys.length;
    looked += match.length > 0 ? count : keys.length;
  } while (cursor !== '0');
  return { looked, cut: undefined };
}

export async function scanLocks(
  redis: Redis,
  prefix: string,
  pattern: string,
  bounds: Bounds,
): Promise<Scan> {
  const found = new Map<string, Found>();
  const search = { pattern: keyPattern(pattern, prefix), ...bounds };
  const { looked, cut } = await scanKeys(redis, search, async (keys) => {
    const mains = [...new Set(keys)].filter((key) => !isHelperKey(key, prefix));
    for (const one of await lookAt(redis, mains, prefix)) found.set(one.name, one);
  });
  return { found: [...found.values()], looked, cut };
}

/** Picks out locks and semaphores. Most keys are strings and need only GETRANGE, which fails for the other types. */
async function lookAt(redis: Redis, keys: readonly string[], prefix: string): Promise<Found[]> {
  const beginnings = await each(redis, keys, (key) => ['GETRANGE', key, '0', '3']);
  const others = keys.filter((_, i) => beginnings[i] === undefined);
  const types = await each(redis, others, (key) => ['TYPE', key]);
  const asked = others.flatMap((key, i) => {
    const question = QUESTIONS[String(types[i])];
    return question === undefined ? [] : [{ key, ...question }];
  });
  const answers = await each(redis, asked, ({ key, ask }) => ask(key));
  const found = (key: string, kind: Found['kind']) => ({ kind, name: nameOfKey(key, prefix) });
  return [
    ...keys.filter((_, i) => beginnings[i] === 'hf1-').map((key) => found(key, 'lock')),
    ...asked.flatMap(({ key, kindOf }, i) => {
      const kind = kindOf(answers[i]);
      return kind === undefined ? [] : [found(key, kind)];
    }),
  ];
}

interface Question {
  ask(key: string): string[];
  /** `undefined` if Holdfast did not make the key. */
  kindOf(answer: unknown): Found['kind'] | undefined;
}

const QUESTIONS: Record<string, Question | undefined> = {
  zset: {
    ask: (key) => ['ZMSCORE', key, '#limit', '#weight'],
    kindOf: (answer) => {
      const [limit, weight] = Array.isArray(answer) ? answer : [];
      if (typeof limit === 'string') return 'semaphore';
      return typeof weight === 'string' ? 'read-write lock' : undefined;
    },
  },
  hash: {
    ask: (key) => ['HGET', key, 'limit'],
    kindOf: (answer) => (/^\d+ \d+$/.test(String(answer)) ? 'slots' : undefined),
  },
};

/** Pipelines one command per item. An error, e.g. for a key that just changed type, yields `undefined`. */
export async function each<T>(
  redis: Redis,
  items: readonly T[],
  command: (item: T) => readonly string[],
): Promise<unknown[]> {
  if (items.length === 0) return [];
  const pipeline = redis.pipeline();
  for (const item of items) {
    const [name = '', ...args] = command(item);
    pipeline.call(name, ...args);
  }
  const replies = await pipeline.exec();
  const denied = replies?.find(([error]) => error !== null && /^(NOPERM|MOVED)/.test(error.message));
  if (denied?.[0]) throw denied[0];
  return (replies ?? []).map(([error, value]) => (error === null ? value : undefined));
}
