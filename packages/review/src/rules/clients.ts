/** Client-specific code snippets for the suggested fixes. */
import type { Ttl } from './ttl.ts';

export interface Client {
  /** Takes the lock with a random token. */
  readonly take: (ttl: Ttl) => string;
  /** When the reply of `take` grants the lock. It follows "Proceed only if". */
  readonly granted: string;
  /** Runs a script with the key and the token. `EXTEND` also gets the expiry in ms, and `PERMIT` then the limit. */
  readonly run: (script: 'RELEASE' | 'EXTEND' | 'PERMIT', ttl: Ttl) => string;
}

/** The script's ARGV. `asText` is for the clients that accept only strings. */
function argv(script: string, { ms }: Ttl, token = 'token', asText = (value: string) => value): string {
  const all = [token, asText(ms), asText(token.replace('token', 'limit'))];
  return all.slice(0, ['RELEASE', 'EXTEND', 'PERMIT'].indexOf(script) + 1).join(', ');
}
const OK = "the reply is 'OK'; a refusal is null, not 0 or false";
const RAW_OK = 'the reply is OK; a refusal is nil, not 0';
const TRUE = 'the reply is true';
const jsText = (value: string): string => (/^\d+$/.test(value) ? `'${value}'` : `String(${value})`);
const javaText = (value: string): string => `String.valueOf(${value})`;
const upper = ({ option }: Ttl): string => option.toUpperCase();

const beyondCache: Client['run'] = (script, ttl) =>
  `the cache cannot do this, so keep the lock in a Redis client and send EVAL ${script} 1 key ${argv(script, ttl).replaceAll(',', '')}`;

/** Rewrites the snippets of a Java client. */
export function inKotlin({ run, ...rest }: Client): Client {
  return {
    ...rest,
    run: (script, ttl) =>
      run(script, ttl)
        .replace('new DefaultRedisScript<>', 'DefaultRedisScript')
        .replace('Long.class', 'Long::class.java')
        .replace('new String[] { key }', 'arrayOf(key)')
        .replace('commands.eval', 'commands.eval<Long>')
        .replaceAll('List.of', 'listOf')
        .replace(javaText(ttl.ms), () => `(${ttl.ms}).toString()`)
        .replace(javaText('limit'), 'limit.toString()'),
  };
}

/** Rewrites the snippets of redis-py for `redis.asyncio`. */
export function withAwait({ take, granted, run }: Client): Client {
  return { take: (ttl) => `await ${take(ttl)}`, granted, run: (script, ttl) => `await ${run(script, ttl)}` };
}

export const CLIENTS = {
  ioredis: {
    take: (ttl) => `await redis.set(key, token, '${upper(ttl)}', ${ttl.amount}, 'NX')`,
    granted: OK,
    run: (script, ttl) => `await redis.eval(${script}, 1, key, ${argv(script, ttl)})`,
  },
  nodeRedis: {
    take: (ttl) => `await client.set(key, token, { NX: true, ${upper(ttl)}: ${ttl.amount} })`,
    granted: OK,
    run: (script, ttl) =>
      `await client.eval(${script}, { keys: [key], arguments: [${argv(script, ttl, 'token', jsText)}] })`,
  },
  upstash: {
    take: ({ option, amount }) => `await redis.set(key, token, { nx: true, ${option}: ${amount} })`,
    granted: OK,
    run: (script, ttl) => `await redis.eval(${script}, [key], [${argv(script, ttl)}])`,
  },
  bun: {
    take: (ttl) => `await redis.send('SET', [key, token, 'NX', '${upper(ttl)}', ${jsText(ttl.amount)}])`,
    granted: OK,
    run: (script, ttl) =>
      `await redis.send('EVAL', [${script}, '1', key, ${argv(script, ttl, 'token', jsText)}])`,
  },
  glide: {
    take: ({ option, amount }) =>
      `await client.set(key, token, { conditionalSet: 'onlyIfDoesNotExist', expiry: { type: TimeUnit.${option === 'ex' ? 'Seconds' : 'Milliseconds'}, count: ${amount} } })`,
    granted: OK,
    run: (script, ttl) =>
      `await client.invokeScript(new Script(${script}), { keys: [key], args: [${argv(script, ttl, 'token', jsText)}] })`,
  },
  /** The file reaches Redis only through an interface of its own. */
  wrapper: {
    take: (ttl) => `have the storage wrapper send SET key token NX ${upper(ttl)} ${ttl.amount}`,
    granted: RAW_OK,
    run: (script, ttl) =>
      `have the storage wrapper send EVAL ${script} 1 key ${argv(script, ttl).replaceAll(',', '')}`,
  },
  /** A client whose methods are not known. */
  other: {
    take: (ttl) => `send SET key token NX ${upper(ttl)} ${ttl.amount}`,
    granted: RAW_OK,
    run: (script, ttl) => `send EVAL ${script} 1 key ${argv(script, ttl).replaceAll(',', '')}`,
  },
  django: {
    take: ({ seconds }) => `cache.add(key, token, timeout=${seconds})`,
    granted: 'the reply is True',
    run: beyondCache,
  },
  rails: {
    take: ({ seconds }) => `Rails.cache.write(key, token, unless_exist: true, expires_in: ${seconds})`,
    granted: TRUE,
    run: beyondCache,
  },
  /** Any other framework's cache. */
  cache: {
    take: (ttl) =>
      `use a Redis client instead of the cache, and send SET key token NX ${upper(ttl)} ${ttl.amount}`,
    granted: RAW_OK,
    run: beyondCache,
  },
  redisPy: {
    take: ({ option, amount }) => `r.set(key, token, nx=True, ${option}=${amount})`,
    granted: 'the reply is True; a refusal is None, not 0 or False',
    run: (script, ttl) => `r.eval(${script}, 1, key, ${argv(script, ttl)})`,
  },
  jedis: {
    take: ({ option, amount }) => `jedis.set(key, token, SetParams.setParams().nx().${option}(${amount}))`,
    granted: '"OK".equals(reply)',
    run: (script, ttl) =>
      `jedis.eval(${script}, List.of(key), List.of(${argv(script, ttl, 'token', javaText)}))`,
  },
  lettuce: {
    take: ({ option, amount }) => `commands.set(key, token, SetArgs.Builder.nx().${option}(${amount}))`,
    granted: '"OK".equals(reply)',
    run: (script, ttl) =>
      `commands.eval(${script}, ScriptOutputType.INTEGER, new String[] { key }, ${argv(script, ttl, 'token', javaText)})`,
  },
  spring: {
    take: ({ duration }) => `redis.opsForValue().setIfAbsent(key, token, ${duration})`,
    granted: 'Boolean.TRUE.equals(reply)',
    run: (script, ttl) =>
      `redis.execute(new DefaultRedisScript<>(${script}, Long.class), List.of(key), ${argv(script, ttl, 'token', javaText)})`,
  },
  goRedis: {
    take: ({ duration }) => `rdb.SetNX(ctx, key, token, ${duration})`,
    granted: 'its Result() is true and no error; a refusal is false, not an error',
    run: (script, ttl) => `redis.NewScript(${script}).Run(ctx, rdb, []string{key}, ${argv(script, ttl)})`,
  },
  redigo: {
    take: (ttl) => `redis.String(conn.Do("SET", key, token, "NX", "${upper(ttl)}", ${ttl.amount}))`,
    granted: 'there is no error; a refusal is redis.ErrNil',
    run: (script, ttl) => `redis.NewScript(1, ${script}).Do(conn, key, ${argv(script, ttl)})`,
  },
  phpredis: {
    take: ({ option, amount }) => `$redis->set($key, $token, ['nx', '${option}' => ${amount}])`,
    granted: TRUE,
    run: (script, ttl) => `$redis->eval(${script}, [$key, ${argv(script, ttl, '$token')}], 1)`,
  },
  predis: {
    take: (ttl) => `$client->set($key, $token, '${upper(ttl)}', ${ttl.amount}, 'NX')`,
    granted: 'the reply is not null',
    run: (script, ttl) => `$client->eval(${script}, 1, $key, ${argv(script, ttl, '$token')})`,
  },
  laravelCache: {
    take: ({ seconds }) => `$lock = Cache::lock($name, ${seconds}); $lock->get()`,
    granted: TRUE,
    run: (script, ttl) =>
      script === 'RELEASE'
        ? `take it with $lock = Cache::lock($name, ${ttl.seconds}), and call $lock->release()${ttl.caveat && `.${ttl.caveat}`}`
        : beyondCache(script, ttl),
  },
  laravelRedis: {
    take: (ttl) => `Redis::set($key, $token, '${upper(ttl)}', ${ttl.amount}, 'NX')`,
    granted: 'the reply is truthy',
    run: (script, ttl) => `Redis::eval(${script}, 1, $key, ${argv(script, ttl, '$token')})`,
  },
  redisRb: {
    take: ({ option, amount }) => `redis.set(key, token, nx: true, ${option}: ${amount})`,
    granted: TRUE,
    run: (script, ttl) => `redis.eval(${script}, keys: [key], argv: [${argv(script, ttl)}])`,
  },
  stackExchange: {
    take: ({ duration }) => `await db.LockTakeAsync(key, token, ${duration})`,
    granted: TRUE,
    run: (script, ttl) =>
      ({
        RELEASE: 'await db.LockReleaseAsync(key, token)',
        EXTEND: `await db.LockExtendAsync(key, token, ${ttl.duration})`,
        PERMIT: `(int)await db.ScriptEvaluateAsync(PERMIT, new RedisKey[] { key }, new RedisValue[] { ${argv(script, ttl)} })`,
      })[script],
  },
} satisfies Readonly<Record<string, Client>>;
