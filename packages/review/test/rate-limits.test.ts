/** A rate limit beside a counter neither expires the counter's permits, nor makes it depend on a clock. */
import { expect, test, vi } from 'vitest';
import { faultsIn, scanFiles } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

/** The timeout of each semaphore, and all findings. */
async function review(text: string, file = 'a.js'): Promise<string[]> {
  const { inventory, findings } = await scanFiles({ [file]: text });
  const judged = inventory.filter(({ status }) => status === 'judged');
  return [...judged.map(({ timeout }) => `timeout ${timeout}`), ...findings.map(({ fault }) => fault)];
}

const LEAKS = ['timeout no', 'semaphore-leak'];

const upload = (before: string): string => `export async function upload(user, mode) {
  const key = 'uploads:' + user;
  ${before}
  if ((await redis.incr(key)) > 4) { await redis.decr(key); return false; }
  try { return await store(user); } finally { await redis.decr(key); }
}`;
const slidingWindow = (key: string, now = 'Date.now()'): string => `
  await redis.zremrangebyscore(${key}, 0, ${now} - 1000);
  if ((await redis.zcard(${key})) >= 20) return false;
  await redis.zadd(${key}, ${now}, randomUUID());
  await redis.pexpire(${key}, 1000);`;
const inBranch = (limit: string): string => `if (mode === 'rate') { ${limit} return store(user); }`;

test.for([
  ['in another branch, on the same key', inBranch(slidingWindow('key'))],
  ['in another branch, on another key', inBranch(slidingWindow("'recent:' + user"))],
  ["in another branch, by the server's clock", inBranch(slidingWindow('key', '(await redis.time())[0]'))],
  [
    'in another branch, as the time of the last call',
    inBranch(
      "if (Date.now() - (await redis.get(key)) < 50) return false; await redis.set(key, Date.now(), 'PX', 50);",
    ),
  ],
  ['before the counter', slidingWindow("'recent:' + user")],
])('a counter leaks despite a rate limit %s', async ([, limit = '']) => {
  expect(await review(upload(limit))).toEqual(LEAKS);
});

test('a counter leaks despite a rate limit in another branch of its script', async () => {
  const text = `const ADMIT = \`if ARGV[1] == 'rate' then
    redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, ARGV[2] - 1000)
    if redis.call('ZCARD', KEYS[1]) >= 20 then return 0 end
    redis.call('ZADD', KEYS[1], ARGV[2], ARGV[2])
    return 1
  end
  if tonumber(redis.call('GET', KEYS[1]) or 0) >= 4 then return 0 end
  redis.call('INCR', KEYS[1])
  return 1\`;
export async function upload(user, mode) {
  if (!(await redis.eval(ADMIT, 1, 'uploads:' + user, mode, Date.now()))) return false;
  try { return await store(user); } finally { if (mode !== 'rate') await redis.decr('uploads:' + user); }
}`;
  expect(await review(text)).toEqual(LEAKS);
});

test('a rate limit is no semaphore although it shares its functions with a counter', async () => {
  const text = `async function acquireSlot(key, mode) {
  if (mode === 'rate') { ${slidingWindow('key')} return true; }
  if ((await redis.incr(key)) <= 4) return true;
  await redis.decr(key);
  return false;
}
export async function upload(user, mode) {
  if (!(await acquireSlot('uploads:' + user, mode))) return;
  try { await store(user); } finally { if (mode === 'count') await redis.decr('uploads:' + user); }
}`;
  expect(await review(text)).toEqual(LEAKS);
});

test.for([
  [
    'a.py',
    `def upload(key, per_second):
    if per_second:
        redis.zremrangebyscore(key, 0, time.time() - 1)
        if redis.zcard(key) >= per_second: return
        redis.zadd(key, {uuid4(): time.time()})
        return store()
    if redis.incr(key) > 4:
        redis.decr(key)
        return
    try: store()
    finally: redis.decr(key)
`,
  ],
  [
    'a.rb',
    `def upload(key, per_second)
  if per_second
    redis.zremrangebyscore(key, 0, Time.now.to_f - 1)
    return if redis.zcard(key) >= per_second
    redis.zadd(key, Time.now.to_f, SecureRandom.hex)
    return Files.store(1)
  end
  return redis.decr(key) if redis.incr(key) > 4
  begin Files.store(1) ensure redis.decr(key) end
end`,
  ],
  [
    'a.go',
    `package a
func Upload(key string, perSecond int64) {
  if perSecond > 0 {
    rdb.ZRemRangeByScore(ctx, key, "0", strconv.FormatInt(time.Now().Unix()-1, 10))
    if rdb.ZCard(ctx, key).Val() >= perSecond { return }
    rdb.ZAdd(ctx, key, redis.Z{Score: float64(time.Now().Unix())})
    store()
    return
  }
  defer rdb.Decr(ctx, key)
  if rdb.Incr(ctx, key).Val() > 4 { return }
  store()
}
`,
  ],
  [
    'A.java',
    `class A { void upload(String key, int perSecond) {
  if (perSecond > 0) {
    jedis.zremrangeByScore(key, 0, System.currentTimeMillis() - 1000);
    if (jedis.zcard(key) >= perSecond) return;
    jedis.zadd(key, System.currentTimeMillis(), UUID.randomUUID().toString());
    store();
    return;
  }
  if (jedis.incr(key) > 4) { jedis.decr(key); return; }
  try { store(); } finally { jedis.decr(key); }
} }`,
  ],
  [
    'a.kt',
    `fun upload(key: String, perSecond: Int) {
  if (perSecond > 0) {
    jedis.zremrangeByScore(key, 0, System.currentTimeMillis() - 1000)
    if (jedis.zcard(key) >= perSecond) return
    jedis.zadd(key, System.currentTimeMillis(), UUID.randomUUID().toString())
    return store()
  }
  if (jedis.incr(key) > 4) { jedis.decr(key); return }
  try { store() } finally { jedis.decr(key) }
}`,
  ],
  [
    'a.php',
    `<?php function upload($redis, $key, $perSecond) {
  if ($perSecond) {
    $redis->zRemRangeByScore($key, 0, microtime(true) - 1);
    if ($redis->zCard($key) >= $perSecond) return;
    $redis->zAdd($key, microtime(true), uniqid());
    return store();
  }
  if ($redis->incr($key) > 4) { $redis->decr($key); return; }
  try { store(); } finally { $redis->decr($key); }
}`,
  ],
  [
    'A.cs',
    `class A { void Upload(string key, int perSecond) {
  if (perSecond > 0) {
    redis.SortedSetRemoveRangeByScore(key, 0, DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 1);
    if (redis.SortedSetLength(key) >= perSecond) return;
    redis.SortedSetAdd(key, Guid.NewGuid().ToString(), DateTimeOffset.UtcNow.ToUnixTimeSeconds());
    Store();
    return;
  }
  if (redis.StringIncrement(key) > 4) { redis.StringDecrement(key); return; }
  try { Store(); } finally { redis.StringDecrement(key); }
} }`,
  ],
] as const)('a counter in %s leaks despite a rate limit', async ([file, text]) => {
  expect(await review(text, file)).toEqual(LEAKS);
});

const IS_STALE = "Date.now() - (await redis.get('touched:' + user)) > 60000";

test.for([
  ['deletes it', `if (${IS_STALE}) await redis.del(key);`],
  ['sets it to 0', `if (${IS_STALE}) await redis.set(key, 0);`],
  [
    'corrects it',
    "await redis.zremrangebyscore('holders', 0, Date.now()); await redis.set(key, await redis.zcard('holders'));",
  ],
  ['deletes it, and refuses the caller', `if (${IS_STALE}) { await redis.del(key); return false; }`],
])("a counter depends on the client's clock if that %s", async ([, reset = '']) => {
  expect(await review(upload(reset))).toEqual(['timeout yes', 'client-clock']);
});

test("a counter depends on the client's clock if that lifts its limit", async () => {
  const text = upload('').replace('> 4)', `> 4 && !(${IS_STALE}))`);
  expect(await review(text)).toEqual(['timeout yes', 'client-clock']);
});

test.for([
  ['tonumber(ARGV[1])', ['timeout yes', 'client-clock']],
  ["tonumber(redis.call('TIME')[1])", ['timeout yes']],
] as const)('a script gives overdue permits back to its counter, by %s', async ([now, expected]) => {
  const text = `const TAKE = \`local overdue = redis.call('ZREMRANGEBYSCORE', KEYS[2], 0, ${now})
  if overdue > 0 then redis.call('INCRBY', KEYS[1], overdue) end
  if tonumber(redis.call('GET', KEYS[1])) < 1 then return 0 end
  redis.call('DECR', KEYS[1])
  redis.call('ZADD', KEYS[2], ${now} + 60, ARGV[2])
  return 1\`;
export const acquirePermit = (id) => redis.eval(TAKE, 2, 'permits', 'holders', Date.now(), id);
export const releasePermit = async (id) => (await redis.zrem('holders', id)) && redis.incr('permits');`;
  expect(await review(text)).toEqual(expected);
});

test('a counter may be corrected by a refused caller', async () => {
  const prune = "await redis.decrby(key, await redis.zremrangebyscore('holders', 0, Date.now()));";
  expect(await review(upload('').replace('return false;', `${prune} return false;`))).toEqual([
    'timeout yes',
    'client-clock',
  ]);
});

test("a counter's own expiry counts beside a rate limit", async () => {
  const text = upload(inBranch(slidingWindow('key'))).replace('try {', 'await redis.expire(key, 60); try {');
  expect(await review(text)).toEqual(expect.arrayContaining(['timeout yes', 'expiry-in-second-step']));
});

test('a field of a hash expires with HEXPIRE', async () => {
  const text = `export async function upload(user) {
  const count = await redis.hincrby('uploads', user, 1);
  await redis.hexpire('uploads', 60, 'FIELDS', 1, user);
  if (count > 4) { await redis.hincrby('uploads', user, -1); return false; }
  try { return await store(user); } finally { await redis.hincrby('uploads', user, -1); }
}`;
  expect(await review(text)).toEqual(['timeout yes']);
});

test('a set of holders with a limit of its own is no rate limit if another function leaves it', async () => {
  const text = `const TAKE = \`local now = redis.call('TIME')[1]
  redis.call('DECRBY', KEYS[1], redis.call('ZREMRANGEBYSCORE', KEYS[2], 0, now))
  if redis.call('ZCARD', KEYS[2]) >= 10 then return 0 end
  if tonumber(redis.call('GET', KEYS[1]) or 0) >= 50 then return 0 end
  redis.call('INCR', KEYS[1])
  redis.call('ZADD', KEYS[2], now + 60, ARGV[1])
  return 1\`;
export const acquirePermit = (id) => redis.eval(TAKE, 2, 'permits', 'holders', id);
export const releasePermit = async (id) => (await redis.zrem('holders', id)) && redis.decr('permits');`;
  expect(await review(text)).toEqual(['timeout yes']);
});

test('a sorted set that its holders leave is a semaphore, also beside a counter', async () => {
  const branch = `if (mode === 'set') { ${slidingWindow('key')}
    try { return await store(user); } finally { await redis.zrem(key, user); }
  }`;
  expect(await review(upload(branch))).toEqual(expect.arrayContaining(['client-clock', 'semaphore-leak']));
});

test('a refused caller may reset a stale counter that is a field of a hash', async () => {
  const text = `export async function acquireSlot() {
  if ((await redis.hget('slots', 'taken')) >= 4) {
    if (Date.now() - (await redis.hget('slots', 'touched')) > 60000) await redis.hset('slots', 'taken', 0);
    return false;
  }
  await redis.hincrby('slots', 'taken', 1);
  return true;
}
export const releaseSlot = () => redis.hincrby('slots', 'taken', -1);`;
  const found = await review(text);
  expect(found).toContain('client-clock');
  expect(found).not.toContain('semaphore-leak');
});

test("a window that ends by the client's clock is no finding, although a lock's deadline is", async () => {
  const withResult = (script: string, result: string) => `import { redis } from './redis.js';
const STEP = \`local ends = tonumber(redis.call('GET', KEYS[1]))
if not ends or ends < tonumber(ARGV[1]) then
  redis.call('SET', KEYS[1], ARGV[2])
  ${script}\`;
export async function tryAcquire(id) {
  return (await redis.eval(STEP, 2, 'api:' + id, 'calls:' + id, Date.now(), Date.now() + 9000)) ${result};
}`;
  const window = withResult("redis.call('SET', KEYS[2], 0) end return redis.call('INCR', KEYS[2])", '<= 50');
  expect(await faultsIn('a.js', window)).toEqual([]);
  expect(await faultsIn('a.js', withResult('return 1 end return 0', '=== 1'))).toEqual([
    'client-clock likely',
  ]);
});
