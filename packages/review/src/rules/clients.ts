/** Client-specific code snippets for the suggested fixes. */
import type { Language } from '../syntax/code.ts';

export interface Client {
  readonly name: string;
  /** Takes the lock for 30 seconds, with a random token. */
  readonly take: string;
  /** Runs a script with the lock's key and the token. */
  readonly run: (script: string) => string;
}

const CLIENTS = {
  ioredis: {
    name: 'ioredis',
    take: "await redis.set(key, token, 'PX', 30000, 'NX')",
    run: (script) => `await redis.eval(${script}, 1, key, token)`,
  },
  nodeRedis: {
    name: 'node-redis',
    take: 'await client.set(key, token, { NX: true, PX: 30000 })',
    run: (script) => `await client.eval(${script}, { keys: [key], arguments: [token] })`,
  },
  redisPy: {
    name: 'redis-py',
    take: 'r.set(key, token, nx=True, px=30000)',
    run: (script) => `r.eval(${script}, 1, key, token)`,
  },
  jedis: {
    name: 'Jedis',
    take: 'jedis.set(key, token, SetParams.setParams().nx().px(30000))',
    run: (script) => `jedis.eval(${script}, List.of(key), List.of(token))`,
  },
  lettuce: {
    name: 'Lettuce',
    take: 'commands.set(key, token, SetArgs.Builder.nx().px(30000))',
    run: (script) => `commands.eval(${script}, ScriptOutputType.INTEGER, new String[] { key }, token)`,
  },
  spring: {
    name: 'RedisTemplate',
    take: 'redis.opsForValue().setIfAbsent(key, token, Duration.ofSeconds(30))',
    run: (script) => `redis.execute(new DefaultRedisScript<>(${script}, Long.class), List.of(key), token)`,
  },
  goRedis: {
    name: 'go-redis',
    take: 'rdb.SetNX(ctx, key, token, 30*time.Second)',
    run: (script) => `redis.NewScript(${script}).Run(ctx, rdb, []string{key}, token)`,
  },
  redigo: {
    name: 'redigo',
    take: 'redis.String(conn.Do("SET", key, token, "NX", "PX", 30000))',
    run: (script) => `redis.NewScript(1, ${script}).Do(conn, key, token)`,
  },
  phpredis: {
    name: 'phpredis',
    take: "$redis->set($key, $token, ['nx', 'px' => 30000])",
    run: (script) => `$redis->eval(${script}, [$key, $token], 1)`,
  },
  predis: {
    name: 'predis',
    take: "$client->set($key, $token, 'PX', 30000, 'NX')",
    run: (script) => `$client->eval(${script}, 1, $key, $token)`,
  },
  laravel: {
    name: 'Laravel',
    take: '$lock = Cache::lock($name, 30); $lock->get()',
    run: () => '$lock->release()',
  },
  redisRb: {
    name: 'redis-rb',
    take: 'redis.set(key, token, nx: true, px: 30_000)',
    run: (script) => `redis.eval(${script}, keys: [key], argv: [token])`,
  },
  stackExchange: {
    name: 'StackExchange.Redis',
    take: 'await db.LockTakeAsync(key, token, TimeSpan.FromSeconds(30))',
    run: (script) =>
      script === 'RELEASE'
        ? 'await db.LockReleaseAsync(key, token)'
        : 'await db.LockExtendAsync(key, token, TimeSpan.FromSeconds(30))',
  },
} satisfies Readonly<Record<string, Client>>;

/** Detects the client from the imports, defaulting to the language's most common one. */
export function clientOf(language: Language, source: string): Client {
  const mentions = (wanted: RegExp) => wanted.test(source);
  switch (language) {
    case 'python':
      return CLIENTS.redisPy;
    case 'go':
      return mentions(/redigo/) ? CLIENTS.redigo : CLIENTS.goRedis;
    case 'ruby':
      return CLIENTS.redisRb;
    case 'csharp':
      return CLIENTS.stackExchange;
    case 'java':
    case 'kotlin':
      return mentions(/jedis/i) ? CLIENTS.jedis : mentions(/io\.lettuce/) ? CLIENTS.lettuce : CLIENTS.spring;
    case 'php':
      return mentions(/Illuminate|Facades|Cache::/)
        ? CLIENTS.laravel
        : mentions(/predis/i)
          ? CLIENTS.predis
          : CLIENTS.phpredis;
    default:
      return mentions(/ioredis/) ||
        !mentions(/from ['"](redis|@redis\/client)['"]|require\(['"]redis['"]\)|\bNX: true/)
        ? CLIENTS.ioredis
        : CLIENTS.nodeRedis;
  }
}
