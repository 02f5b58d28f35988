/** The client's clock is found however a script names the argument. */
import { expect, test } from 'vitest';
import { type Files, verdictOn } from './project.ts';

const script = (key: string, id: string, setUp: string): string => `${setUp}
  redis.call('zremrangebyscore', ${key}, '-inf', now - 60000)
  if redis.call('zcard', ${key}) >= 5 then return 0 end
  redis.call('zadd', ${key}, now, ${id})
  return 1`;
const csharp = (run: string, setUp = 'local now = tonumber(@at)'): Files => ({
  'A.cs': `using StackExchange.Redis;
class Berths {
  static readonly LuaScript Moor = LuaScript.Prepare(@"${script('@key', '@id', setUp)}");
  public async Task<bool> TryAcquireAsync(string id) {
    var key = "semaphore:berths";
    var at = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    return (int)await ${run} == 1;
  }
  public Task ReleaseAsync(string id) => db.SortedSetRemoveAsync("semaphore:berths", id);
}`,
});
const sent = (parameters: string): string => `db.ScriptEvaluateAsync(Moor, ${parameters})`;
const js = (setUp: string, first: string): Files => ({
  'a.js': `const MOOR = \`${script('KEYS[1]', 'ARGV[2]', setUp)}\`;
export const acquireBerth = async (redis, id) => (await redis.eval(MOOR, 1, 'semaphore:berths', ${first}, id)) === 1;
export const releaseBerth = (redis, id) => redis.zrem('semaphore:berths', id);`,
});

test.for<Files>([
  csharp(sent('new { key, at, id }')),
  csharp(sent('new { id = (RedisValue)id, at = (RedisValue)DateTime.UtcNow.Ticks, key = (RedisKey)key }')),
  csharp(sent('new { key, at = timeProvider.GetUtcNow().ToUnixTimeMilliseconds(), id }')),
  csharp(sent('new { key, at = clock.UtcNow.Ticks, id }')),
  csharp(sent('new Mooring { key = key, at = at, id = id }')),
  csharp('Moor.EvaluateAsync(db, new { key, at, id })'),
  csharp('Moor.Load(server).EvaluateAsync(db, new { key, at, id }, flags: CommandFlags.DemandMaster)'),
  js('local now, id = unpack(ARGV)', 'Date.now()'),
  js('local given = { at = tonumber(ARGV[1]) } local now = given.at', 'Date.now()'),
  js('local now = cjson.decode(ARGV[1]).at', 'JSON.stringify({ at: Date.now() })'),
])("the client's clock is found (%#)", async (files) => {
  expect(await verdictOn(files)).toEqual(['client-clock certain']);
});

test.for<Files>([
  csharp(sent('new { key, id }'), "local now = redis.call('time')[1] * 1000"),
  csharp(
    sent('new { key, at, id }'),
    "local now = redis.call('time')[1] * 1000 redis.call('set', 'seen', @at)",
  ),
  js('local now, id = unpack(ARGV)', '(await redis.time())[0] * 1000'),
])("the server's clock is cleared (%#)", async (files) => {
  expect(await verdictOn(files)).toEqual([]);
});

test.for<Files>([
  csharp(sent('new { key, at = Environment.TickCount64, id }')),
  js('local now = ARGV[1]', 'tick()'),
])('a time of unknown origin is a doubt (%#)', async (files) => {
  expect(await verdictOn(files)).toEqual(['note']);
});

test("a script that no call runs gets the caller's time as @now", async () => {
  const lua = script('@key', '@id', 'local now = @now');
  const verdict = await verdictOn({
    'A.cs': `using StackExchange.Redis;
class RedisSemaphore { const string Acquire = @"${lua}";
const string Release = "return redis.call('zrem', @key, @id)"; }`,
  });
  expect(verdict).toContain('client-clock likely');
});
