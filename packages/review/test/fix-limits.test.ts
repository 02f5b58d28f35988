/** A fix keeps the limits and the expiry of the code, and the reviewer clears the fix for a semaphore. */
import { describe, expect, test } from 'vitest';
import { CLIENTS, type Client, inKotlin } from '../src/rules/clients.ts';
import { scriptsIn } from '../src/rules/fixes.ts';
import { withoutMarkup } from '../src/rules/markup.ts';
import { guessedTtl } from '../src/rules/ttl.ts';
import { scanFiles, verdictOn } from './project.ts';

const fixesFor = async (files: Record<string, string>): Promise<string[]> => [
  ...new Set((await scanFiles(files)).findings.map(({ fix }) => fix)),
];

const guardedBy = (isFull: string): Record<string, string> => ({
  'a.js': `import { redis } from './redis.js';
const ENTER = \`if ${isFull} then return 0 end
redis.call('SADD', KEYS[1], ARGV[1])
return 1\`;
export const acquirePermit = async (id) => (await redis.eval(ENTER, 2, 'permits', 'calls:today', id)) === 1;
export const releasePermit = (id) => redis.srem('permits', id);`,
});

test('the fix for a semaphore names each key that has a limit', async () => {
  const fixes = await fixesFor(
    guardedBy("redis.call('SCARD', KEYS[1]) >= 4 or redis.call('INCR', KEYS[2]) > 900"),
  );
  expect(fixes).toEqual([expect.stringContaining('limits on calls:today and permits.')]);
});

test('the fix for a semaphore leaves a limit that was not understood to the user', async () => {
  const fixes = await fixesFor(guardedBy("redis.call('SCARD', KEYS[1]) >= 4 or #ARGV[1] > 40"));
  expect(fixes).toEqual([expect.stringContaining('keep any other that the code has')]);
});

test('a key that a caller passes is not taken for a second limit', async () => {
  const fixes = await fixesFor({
    'a.js': `const ENTER = "if redis.call('SCARD', KEYS[1]) >= 4 then return 0 end return redis.call('SADD', KEYS[1], ARGV[1])";
const acquirePermit = (key, id) => redis.eval(ENTER, 1, key, id);
export async function render(id) {
  if (!(await acquirePermit('permits', id))) return;
  try { await draw(); } finally { await redis.srem('permits', id); }
}`,
  });
  expect(fixes).toEqual([expect.stringContaining('keep any other that the code has')]);
});

test.for([
  ['2', 'take.Do(c, key, seconds)'],
  ['2', 'take.DoContext(ctx, c, key, seconds)'],
  ['-1', 'take.Do(c, 2, key, seconds)'],
  ['2', 'run(take, c, key, seconds)'],
])("redigo's connection is no key with a key count of %s in %s", async ([count, call]) => {
  const { findings } = await scanFiles({
    'a.go': `package a
import "github.com/gomodule/redigo/redis"
var take = redis.NewScript(${count}, "return redis.call('SET', KEYS[1], 1, 'NX', 'EX', KEYS[2])")
func run(s *redis.Script, c redis.Conn, all ...any) (any, error) { return s.Do(c, all...) }
func Bake(seconds int) {
	c, key := pool.Get(), "lock:oven"
	if _, err := redis.String(${call}); err != nil {
		return
	}
	defer c.Do("DEL", key)
	bake()
}`,
  });
  expect(findings.map(({ fault, key }) => `${fault} ${key}`)).toEqual([
    'no-owner lock:oven',
    'blind-delete lock:oven',
  ]);
  expect(findings[0]?.fix).toContain('"EX", seconds)');
});

describe('the fix for a semaphore is cleared', () => {
  const [[, lua] = ['', '']] = scriptsIn(['PERMIT']);
  const PERMIT = JSON.stringify(lua).replaceAll('$', '\\$');
  type Program = (acquire: string) => string;
  const javascript =
    (release: string): Program =>
    (acquire) =>
      `import { redis, client } from './redis.js';
const PERMIT = ${PERMIT};
export async function acquirePermit(key, token, limit) { return (${acquire}) === 1; }
export async function releasePermit(key, token) { await ${release}; }
export async function render(limit) {
  const token = crypto.randomUUID();
  if (!(await acquirePermit('permits', token, limit))) return;
  try { await draw(); } finally { await releasePermit('permits', token); }
}`;
  const java =
    (test: (acquire: string) => string, release: string): Program =>
    (acquire) =>
      `import redis.clients.jedis.Jedis;
class Renderer {
  static final String PERMIT = ${PERMIT};
  void render(int limit) {
    String key = "permits", token = UUID.randomUUID().toString();
    if (${test(acquire)}) return;
    try { draw(); } finally { ${release}; }
  }
}`;
  const go =
    (reply: (acquire: string) => string, release: string): Program =>
    (acquire) =>
      `package a
const PERMIT = ${PERMIT}
func Render(ctx context.Context, limit int) error {
	key, token := "permits", uuid.NewString()
	reply, err := ${reply(acquire)}
	if err != nil || reply != 1 {
		return err
	}
	defer ${release}
	return draw()
}`;
  const php =
    (release: string): Program =>
    (acquire) =>
      `<?php
const PERMIT = ${PERMIT};
function render(Redis $redis, $client, $limit) {
  $key = 'permits'; $token = bin2hex(random_bytes(16));
  if (${acquire} !== 1) return;
  try { draw(); } finally { ${release}($key, $token); }
}`;
  const python: Program = (acquire) => `import redis
PERMIT = ${PERMIT}
def render(r, limit):
    key, token = "permits", uuid.uuid4().hex
    if ${acquire} != 1:
        return
    try:
        draw()
    finally:
        r.zrem(key, token)`;
  const ruby: Program = (acquire) => `PERMIT = ${PERMIT}
def render(redis, limit)
  key, token = 'permits', SecureRandom.hex
  return unless ${acquire} == 1
  begin
    draw
  ensure
    redis.zrem(key, token)
  end
end`;
  const kotlin: Program = (acquire) => `const val PERMIT = ${PERMIT}
fun render(limit: Int) {
  val key = "permits"
  val token = UUID.randomUUID().toString()
  if (${acquire} != 1L) return
  try { draw() } finally { commands.zrem(key, token) }
}`;
  const csharp: Program = (acquire) => `class Renderer {
  const string PERMIT = ${PERMIT};
  async Task Render(IDatabase db, int limit) {
    string key = "permits", token = Guid.NewGuid().ToString();
    if (${acquire} != 1) return;
    try { await DrawAsync(); } finally { await db.SortedSetRemoveAsync(key, token); }
  }
}`;
  const isNotOne = (acquire: string) => `(Long) ${acquire} != 1L`;
  const PROGRAMS: Record<string, [file: string, Client, Program]> = {
    ioredis: ['a.js', CLIENTS.ioredis, javascript('redis.zrem(key, token)')],
    'node-redis': ['a.js', CLIENTS.nodeRedis, javascript('client.zRem(key, token)')],
    Upstash: ['a.js', CLIENTS.upstash, javascript('redis.zrem(key, token)')],
    Bun: ['a.js', CLIENTS.bun, javascript("redis.send('ZREM', [key, token])")],
    GLIDE: ['a.js', CLIENTS.glide, javascript('client.zrem(key, [token])')],
    'redis-py': ['a.py', CLIENTS.redisPy, python],
    'redis-rb': ['a.rb', CLIENTS.redisRb, ruby],
    Jedis: ['A.java', CLIENTS.jedis, java(isNotOne, 'jedis.zrem(key, token)')],
    'Jedis with equals': [
      'A.java',
      CLIENTS.jedis,
      java((one) => `!Long.valueOf(1).equals(${one})`, 'jedis.zrem(key, token)'),
    ],
    Lettuce: ['A.java', CLIENTS.lettuce, java(isNotOne, 'commands.zrem(key, token)')],
    'Lettuce in Kotlin': ['A.kt', inKotlin(CLIENTS.lettuce), kotlin],
    Spring: ['A.java', CLIENTS.spring, java(isNotOne, 'redis.opsForZSet().remove(key, token)')],
    'go-redis': ['a.go', CLIENTS.goRedis, go((one) => `${one}.Int()`, 'rdb.ZRem(ctx, key, token)')],
    redigo: ['a.go', CLIENTS.redigo, go((one) => `redis.Int(${one})`, 'conn.Do("ZREM", key, token)')],
    phpredis: ['a.php', CLIENTS.phpredis, php('$redis->zRem')],
    Predis: ['a.php', CLIENTS.predis, php('$client->zrem')],
    Laravel: ['a.php', CLIENTS.laravelRedis, php('Redis::zrem')],
    'StackExchange.Redis': ['A.cs', CLIENTS.stackExchange, csharp],
  };

  test.for(Object.entries(PROGRAMS))('with %s', async ([, [file, client, program]]) => {
    const source = program(withoutMarkup(client.run('PERMIT', guessedTtl('javascript'))));
    expect(await verdictOn({ [file]: source }), source).toEqual([]);
  });

  test('with a permit for each of two limits', async () => {
    const take = (key: string) => `(await redis.eval(PERMIT, 1, ${key}, token, 30000, 5)) !== 1`;
    const source = `import { redis } from './redis.js';
const PERMIT = ${PERMIT};
export async function acquireSlot(team, user, token) {
  if (${take("'slots:team:' + team")}) return false;
  if (${take("'slots:user:' + user")}) {
    await redis.zrem('slots:team:' + team, token);
    return false;
  }
  return true;
}
export async function releaseSlot(team, user, token) {
  await redis.zrem('slots:team:' + team, token);
  await redis.zrem('slots:user:' + user, token);
}`;
    expect(await verdictOn({ 'a.js': source })).toEqual([]);
  });
});
