/** Client-specific code snippets for the suggested fixes. */
import { code } from './markup.ts';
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
const JAVA_OK = code('"OK".equals(reply)');
const TRUE = 'the reply is true';
const jsText = (value: string): string => (/^\d+$/.test(value) ? `'${value}'` : `String(${value})`);
const javaText = (value: string): string => `String.valueOf(${value})`;
const upper = ({ option }: Ttl): string => option.toUpperCase();

const rawSet: Client['take'] = (ttl) => code(`SET key token NX ${upper(ttl)} ${ttl.amount}`);
const rawEval: Client['run'] = (script, ttl) =>
  code(`EVAL ${script} 1 key ${argv(script, ttl).replaceAll(',', '')}`);

const beyondCache: Client['run'] = (script, ttl) =>
  `the cache cannot do this, so keep the lock in a Redis client and send ${rawEval(script, ttl)}`;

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
  return {
    take: (ttl) => code(`await ${take(ttl)}`),
    granted,
    run: (script, ttl) => code(`await ${run(script, ttl)}`),
  };
}

export const CLIENTS = {
  ioredis: {
    take: (ttl) => code(`await redis.set(key, token, '${upper(ttl)}', ${ttl.amount}, 'NX')`),
    granted: OK,
    run: (script, ttl) => code(`await redis.eval(${script}, 1, key, ${argv(script, ttl)})`),
  },
  nodeRedis: {
    take: (ttl) => code(`await client.set(key, token, { NX: true, ${upper(ttl)}: ${ttl.amount} })`),
    granted: OK,
    run: (script, ttl) =>
      code(
        `await client.eval(${script}, { keys: [key], arguments: [${argv(script, ttl, 'token', jsText)}] })`,
      ),
  },
  upstash: {
    take: ({ option, amount }) => code(`await redis.set(key, token, { nx: true, ${option}: ${amount} })`),
    granted: OK,
    run: (script, ttl) => code(`await redis.eval(${script}, [key], [${argv(script, ttl)}])`),
  },
  bun: {
    take: (ttl) =>
      code(`await redis.send('SET', [key, token, 'NX', '${upper(ttl)}', ${jsText(ttl.amount)}])`),
    granted: OK,
    run: (script, ttl) =>
      code(`await redis.send('EVAL', [${script}, '1', key, ${argv(script, ttl, 'token', jsText)}])`),
  },
  glide: {
    take: ({ option, amount }) =>
      code(
        `await client.set(key, token, { conditionalSet: 'onlyIfDoesNotExist', expiry: { type: TimeUnit.${option === 'ex' ? 'Seconds' : 'Milliseconds'}, count: ${amount} } })`,
      ),
    granted: OK,
    run: (script, ttl) =>
      code(
        `await client.invokeScript(new Script(${script}), { keys: [key], args: [${argv(script, ttl, 'token', jsText)}] })`,
      ),
  },
  /** The file reaches Redis only through an interface of its own. */
  wrapper: {
    take: (ttl) => `have the storage wrapper send ${rawSet(ttl)}`,
    granted: RAW_OK,
    run: (script, ttl) => `have the storage wrapper send ${rawEval(script, ttl)}`,
  },
  /** A client whose methods are not known. */
  other: {
    take: (ttl) => `send ${rawSet(ttl)}`,
    granted: RAW_OK,
    run: (script, ttl) => `send ${rawEval(script, ttl)}`,
  },
  django: {
    take: ({ seconds }) => code(`cache.add(key, token, timeout=${seconds})`),
    granted: 'the reply is True',
    run: beyondCache,
  },
  rails: {
    take: ({ seconds }) => code(`Rails.cache.write(key, token, unless_exist: true, expires_in: ${seconds})`),
    granted: TRUE,
    run: beyondCache,
  },
  /** Any other framework's cache. */
  cache: {
    take: (ttl) => `use a Redis client instead of the cache, and send ${rawSet(ttl)}`,
    granted: RAW_OK,
    run: beyondCache,
  },
  redisPy: {
    take: ({ option, amount }) => code(`r.set(key, token, nx=True, ${option}=${amount})`),
    granted: 'the reply is True; a refusal is None, not 0 or False',
    run: (script, ttl) => code(`r.eval(${script}, 1, key, ${argv(script, ttl)})`),
  },
  jedis: {
    take: ({ option, amount }) =>
      code(`jedis.set(key, token, SetParams.setParams().nx().${option}(${amount}))`),
    granted: JAVA_OK,
    run: (script, ttl) =>
      code(`jedis.eval(${script}, List.of(key), List.of(${argv(script, ttl, 'token', javaText)}))`),
  },
  lettuce: {
    take: ({ option, amount }) => code(`commands.set(key, token, SetArgs.Builder.nx().${option}(${amount}))`),
    granted: JAVA_OK,
    run: (script, ttl) =>
      code(
        `commands.eval(${script}, ScriptOutputType.INTEGER, new String[] { key }, ${argv(script, ttl, 'token', javaText)})`,
      ),
  },
  spring: {
    take: ({ duration }) => code(`redis.opsForValue().setIfAbsent(key, token, ${duration})`),
    granted: code('Boolean.TRUE.equals(reply)'),
    run: (script, ttl) =>
      code(
        `redis.execute(new DefaultRedisScript<>(${script}, Long.class), List.of(key), ${argv(script, ttl, 'token', javaText)})`,
      ),
  },
  goRedis: {
    take: ({ duration }) => code(`rdb.SetNX(ctx, key, token, ${duration})`),
    granted: `its ${code('Result()')} is true and no error; a refusal is false, not an error`,
    run: (script, ttl) =>
      code(`redis.NewScript(${script}).Run(ctx, rdb, []string{key}, ${argv(script, ttl)})`),
  },
  redigo: {
    take: (ttl) => code(`redis.String(conn.Do("SET", key, token, "NX", "${upper(ttl)}", ${ttl.amount}))`),
    granted: `there is no error; a refusal is ${code('redis.ErrNil')}`,
    run: (script, ttl) => code(`redis.NewScript(1, ${script}).Do(conn, key, ${argv(script, ttl)})`),
  },
  phpredis: {
    take: ({ option, amount }) => code(`$redis->set($key, $token, ['nx', '${option}' => ${amount}])`),
    granted: TRUE,
    run: (script, ttl) => code(`$redis->eval(${script}, [$key, ${argv(script, ttl, '$token')}], 1)`),
  },
  predis: {
    take: (ttl) => code(`$client->set($key, $token, '${upper(ttl)}', ${ttl.amount}, 'NX')`),
    granted: 'the reply is not null',
    run: (script, ttl) => code(`$client->eval(${script}, 1, $key, ${argv(script, ttl, '$token')})`),
  },
  laravelCache: {
    take: ({ seconds }) => code(`$lock = Cache::lock($name, ${seconds}); $lock->get()`),
    granted: TRUE,
    run: (script, ttl) =>
      script === 'RELEASE'
        ? `take it with ${code(`$lock = Cache::lock($name, ${ttl.seconds})`)}, and call ${code('$lock->release()')}${ttl.caveat && `.${ttl.caveat}`}`
        : beyondCache(script, ttl),
  },
  laravelRedis: {
    take: (ttl) => code(`Redis::set($key, $token, '${upper(ttl)}', ${ttl.amount}, 'NX')`),
    granted: 'the reply is truthy',
    run: (script, ttl) => code(`Redis::eval(${script}, 1, $key, ${argv(script, ttl, '$token')})`),
  },
  redisRb: {
    take: ({ option, amount }) => code(`redis.set(key, token, nx: true, ${option}: ${amount})`),
    granted: TRUE,
    run: (script, ttl) => code(`redis.eval(${script}, keys: [key], argv: [${argv(script, ttl)}])`),
  },
  stackExchange: {
    take: ({ duration }) => code(`await db.LockTakeAsync(key, token, ${duration})`),
    granted: TRUE,
    run: (script, ttl) =>
      ({
        RELEASE: code('await db.LockReleaseAsync(key, token)'),
        EXTEND: code(`await db.LockExtendAsync(key, token, ${ttl.duration})`),
        PERMIT: code(
          `(int)await db.ScriptEvaluateAsync(PERMIT, new RedisKey[] { key }, new RedisValue[] { ${argv(script, ttl)} })`,
        ),
      })[script],
  },
} satisfies Readonly<Record<string, Client>>;
