/** Finds out which Redis client a file uses. Most files import it from another module of the project. */
import { proximity } from '../analysis/symbols/symbols.ts';
import type { Source } from '../files/load.ts';
import type { Language } from '../syntax/code.ts';
import { REDIS } from '../vocabulary.ts';
import { CLIENTS, type Client, inKotlin, withAwait } from './clients.ts';
import { ASYNC_PYTHON_CLIENT } from './unawaited.ts';

type Signs = readonly (readonly [Client, RegExp])[];

const imported = (names: string): RegExp =>
  new RegExp(`(from |require\\(|import\\()['"](npm:)?(${names})['"/@]`);

const JAVASCRIPT: Signs = [
  [CLIENTS.upstash, imported('@upstash/redis|@vercel/kv')],
  [CLIENTS.glide, imported('@valkey/valkey-glide')],
  [CLIENTS.bun, /\bBun\.redis\b|\b(redis|RedisClient)\b[^;'"]{0,80}from ['"]bun['"]/],
  [CLIENTS.ioredis, imported('ioredis|iovalkey')],
  [CLIENTS.nodeRedis, imported('redis|@redis/client')],
];
/** Calls that only one client accepts. */
const JAVASCRIPT_CALLS: Signs = [
  [CLIENTS.upstash, /\bnx: true|[{,]\s*ex: /],
  [CLIENTS.glide, /onlyIfDoesNotExist/],
  [
    CLIENTS.nodeRedis,
    /\b(NX: true|[EP]X: |condition: ['"]NX)|\.(setNX|p?[sS]etEx|pExpire|[hsz][A-Z]\w+|incrBy|evalSha)\(/,
  ],
];
/** Before version 4, node-redis had no options object. */
const OLD_NODE_REDIS = /\.set\(.{0,200}(?<!condition:) ['"](NX|nx)['"]|\.setnx\(/;

/** A call that a storage wrapper is unlikely to have. */
const CLIENT_CALL =
  /\bclient\.|[.>](setnx|p?setex|getset|p?expire|eval|evalsha|[zs]add|zrem\w*)\(|['"]nx['"]|\bnx[=:]/i;

const AWAITS_COMMAND = /\bawait [\w.]+\.(set|setnx|delete|p?expire|eval|incr|[zs]add|hset)\(/;

const JVM: Signs = [
  [CLIENTS.spring, /opsForValue|boundValueOps/],
  [CLIENTS.jedis, /jedis/i],
  [CLIENTS.lettuce, /io\.lettuce/],
  [CLIENTS.spring, /RedisTemplate/],
  [CLIENTS.other, /redisson|vertx|quarkus/i],
];
const SIGNS: Partial<Record<Language, Signs>> = {
  java: JVM,
  kotlin: JVM,
  go: [
    [CLIENTS.redigo, /redigo/],
    [CLIENTS.goRedis, /go-redis/],
    [CLIENTS.other, /rueidis|valkey-go|go-zero|gogf|radix/],
    [CLIENTS.goRedis, /\.SetNX\(/],
  ],
  php: [
    [
      CLIENTS.laravelRedis,
      /Illuminate\\(Support\\Facades\\Redis|Redis)\b|\bRedis::(connection|set|del|eval)/,
    ],
    [CLIENTS.other, /\bYii::/],
    [CLIENTS.phpredis, /->set\([^;]{0,200}(\[|array\()[^;]{0,60}['"]nx['"]/i],
    [CLIENTS.predis, /\bpredis|->set\([^;]{0,200}['"]nx['"]/i],
    [CLIENTS.phpredis, /new \\?Redis\b/],
  ],
  python: [],
  ruby: [],
  csharp: [
    [CLIENTS.stackExchange, /StackExchange|\bIDatabase|\.(StringSet|KeyDelete|KeyExpire|LockTake)/],
    [CLIENTS.other, /CSRedis|FreeRedis|ServiceStack|NewLife/],
  ],
};
const MOST_COMMON: Partial<Record<Language, Client>> = {
  php: CLIENTS.phpredis,
  python: CLIENTS.redisPy,
  ruby: CLIENTS.redisRb,
};

const CACHE_CALL = /cache\w*(\(\)|\[.*?\])?\s*(\.|::|->)\w+\W|\bwp_cache_/i;
/** A receiver that is called `cache` may still be a client. */
const NATIVE_CALL =
  /[.>](setnx|p?setex|getset|p?expire|eval\w*|opsFor\w+|String[GS]et\w*|Key[A-Z]\w+)\(|['"]nx['"]|\bnx[=:]/i;
const IMPORTS_OTHER_CACHE = /^use (?!Illuminate)[\w\\]+\\Cache;/m;

/** The cache of a framework, which lacks the methods of a Redis client. */
function cacheOf({ language, text }: Source, line: string, project: readonly Source[]): Client | undefined {
  if (!CACHE_CALL.test(line.replace(/(['"`]).*?\1/g, "''"))) return undefined;
  if (language === 'python' && /django\.core\.cache/.test(text) && !NATIVE_CALL.test(line))
    return CLIENTS.django;
  if (/Rails\.cache\.(?!redis)/.test(line)) return CLIENTS.rails;
  const isLaravel = (): boolean =>
    !IMPORTS_OTHER_CACHE.test(text) && project.some((one) => one.text.includes('Illuminate\\'));
  if (language === 'php' && /\bCache::|\bcache\(\)/.test(line) && isLaravel()) return CLIENTS.laravelCache;
  return NATIVE_CALL.test(text) || /redis\w*\W+(?!cache)\w+\(/i.test(line) ? undefined : CLIENTS.cache;
}

const STORE_CALL = /\b(_?(?:db|database|store|storage|backend|adapter|repo|repository|dao))\??(?:\.|->)\w+\(/;
const DECLARES_CLIENT = /createClient|IDatabase|GetDatabase/;

/** The line calls a store that the file never treats as a client, even if it has a client beside it. */
function callsWrapper({ text }: Source, line: string): boolean {
  const [, receiver] = STORE_CALL.exec(line) ?? [];
  if (receiver === undefined) return false;
  const mention = new RegExp(`\\b${receiver}\\b`);
  return !text
    .split('\n')
    .some((one) => mention.test(one) && [REDIS, NATIVE_CALL, DECLARES_CLIENT].some((sign) => sign.test(one)));
}

/** The JavaScript clients that a file imports. */
export function importedClients({ text }: Source): Client[] {
  return JAVASCRIPT.flatMap(([client, sign]) => (sign.test(text) ? client : []));
}

export function importsModule({ unit }: Source, { path }: Source): boolean {
  return [...(unit?.imports.values() ?? [])].some(
    (from) => path.startsWith(`${from}.`) || path.startsWith(`${from}/index.`),
  );
}

/**
 * By the call on the line, else by the file, the modules that it imports, or the nearest file that names a
 * client.
 */
export function clientOf(source: Source, line: number, project: readonly Source[]): Client {
  const code = source.text.split('\n')[line - 1] ?? '';
  if (callsWrapper(source, code)) return CLIENTS.wrapper;
  const client = cacheOf(source, code, project) ?? namedClient(source, project);
  if (source.language === 'kotlin') return inKotlin(client);
  if (client === CLIENTS.redisPy && isAsync(source, line)) return withAwait(client);
  return client === CLIENTS.nodeRedis && OLD_NODE_REDIS.test(source.text) ? CLIENTS.other : client;
}

/** The function at this line is `async`, and the file awaits a command or imports an asynchronous client. */
function isAsync({ text }: Source, line: number): boolean {
  const header = text
    .split('\n')
    .slice(0, line)
    .findLast((one) => /^\s*(async )?def /.test(one));
  return /\basync def /.test(header ?? '') && (ASYNC_PYTHON_CLIENT.test(text) || AWAITS_COMMAND.test(text));
}

function namedClient(source: Source, project: readonly Source[]): Client {
  const signsOf = ({ language }: Source): Signs => SIGNS[language] ?? JAVASCRIPT;
  const signs = signsOf(source);
  const find = (among: Signs, { text }: Source): Client | undefined =>
    among.find(([, sign]) => sign.test(text))?.[0];
  const own = find(signs, source) ?? (signs === JAVASCRIPT ? find(JAVASCRIPT_CALLS, source) : undefined);
  if (own !== undefined) return unlessMixed(own, [source]);
  // Upstash and GLIDE take no positional options, so a neighbour that uses them says nothing about such a
  // file.
  const isPositional = /\.set\(.{0,200}, ['"]NX['"]/i.test(source.text);
  const fits = (client: Client | undefined): boolean =>
    client !== undefined && !(isPositional && (client === CLIENTS.upstash || client === CLIENTS.glide));
  const closeness = (other: Source): number =>
    importsModule(source, other) ? Number.MAX_SAFE_INTEGER : proximity(other.path, source.path);
  const others = project.filter((other) => signsOf(other) === signs && fits(find(signs, other)));
  const [nearest] = others.sort((a, b) => closeness(b) - closeness(a));
  if (!REDIS.test(source.text) && !CLIENT_CALL.test(source.text)) return CLIENTS.wrapper;
  const client = (nearest && find(signs, nearest)) ?? MOST_COMMON[source.language] ?? CLIENTS.other;
  const imported = others.filter((other) => importsModule(source, other));
  return unlessMixed(client, imported.length > 0 ? imported : others);
}

/** node-redis silently ignores the options of ioredis, so those are suggested only if no other client is in sight. */
function unlessMixed(client: Client, files: readonly Source[]): Client {
  const isMixed = client === CLIENTS.ioredis && files.flatMap(importedClients).some((one) => one !== client);
  return isMixed ? CLIENTS.other : client;
}
