/** A printed fix keeps the code's own duration and unit, or has a placeholder. */
import { expect, test } from 'vitest';
import { type Files, scanFiles } from './project.ts';

const fixesIn = async (files: Files): Promise<string> =>
  (await scanFiles(files)).findings.map(({ fix }) => fix).join('\n');

const IOREDIS = "import Redis from 'ioredis';";
const js = (options: string, before = ''): Files => ({
  'a.js': `${IOREDIS}
export async function job(ttl, settings) {
  ${before}
  if (!(await redis.set('lock:a', 1, ${options}))) return;
  await work();
  await redis.del('lock:a');
}`,
});
const cache = (expiry: string): Files => ({
  'a.js': `import { redisCache } from './cache.js';
export async function job() {
  if (await redisCache.get('lock:a')) return;
  await redisCache.set('lock:a', 1, ${expiry});
  await work();
  await redisCache.del('lock:a');
}`,
});
const python = (options: string): Files => ({
  'a.py': `def job(redis):
    if redis.set("lock:a", 1, ${options}, nx=True):
        work()
        redis.delete("lock:a")`,
});
const java = (take: string): Files => ({
  'A.java': `class A { void job(long timeout, TimeUnit unit) {
  if (!${take.replace('…', '"lock:a", "1"')}) return;
  work();
  redis.delete("lock:a");
} }`,
});
const csharp = (expiry: string): Files => ({
  'A.cs': `class A { void Job() {
  if (!redis.StringSet("lock:a", "1", ${expiry}, When.NotExists)) return;
  Work();
  redis.KeyDelete("lock:a");
} }`,
});
const semaphore = (enter: string, leave = "await redis.decr('semaphore:a')"): Files => ({
  'a.js': `${IOREDIS}
export async function job(id) {
  ${enter}
  try { await work(); } finally { ${leave}; }
}`,
});
const COUNT = "if ((await redis.incr('semaphore:a')) > 3) { await redis.decr('semaphore:a'); return; }";

test.for<[Files, string]>([
  [js("'EX', 15 * 60, 'NX'"), "'EX', 900,"],
  [js("'EX', (ttl + 5) * 60, 'NX'"), "'EX', (ttl + 5) * 60,"],
  [js("'EX', Math.max(60, 900), 'NX'"), "'EX', Math.max(60, 900),"],
  [js("'PX', ms('5m'), 'NX'"), "'PX', ms('5m'),"],
  [js("'EX', settings.ttl ?? 900, 'NX'"), "'EX', settings.ttl ?? 900,"],
  [js("'PX', ttl, 'NX'", 'ttl = ttl * 1000;'), "'PX', ttl,"],
  [js("{ condition: 'NX', expiration: { value: 900, type: 'PX' } }"), "'PX', 900,"],
  [python('ex=timedelta(minutes=15)'), 'ex=timedelta(minutes=15)'],
  [python('ex=None, px=9000'), 'px=9000'],
  [python('px=timedelta(milliseconds=1500)'), 'px=timedelta(milliseconds=1500)'],
  [python('px=timedelta(minutes=1).seconds * 1000'), 'px=timedelta(minutes=1).seconds * 1000'],
  [
    java('jedis.set(…, SetParams.setParams().nx().ex(Duration.ofHours(1).toMinutes() * 60))'),
    'ex(Duration.ofHours(1).toMinutes() * 60)',
  ],
  [python('900'), 'ex=900'],
  [
    java('jedis.set(…, SetParams.setParams().nx().px(TimeUnit.MINUTES.toMillis(15)))'),
    'px(TimeUnit.MINUTES.toMillis(15))',
  ],
  [
    java('redis.opsForValue().setIfAbsent(…, Duration.ofMinutes(5).plusSeconds(30))'),
    'Duration.ofMinutes(5).plusSeconds(30))',
  ],
  [csharp('TimeSpan.FromMinutes(5) * 3'), 'TimeSpan.FromMinutes(5) * 3)'],
  [csharp('new TimeSpan(0, 15, 0)'), 'new TimeSpan(0, 15, 0))'],
  [semaphore(`${COUNT} await redis.expire('semaphore:a', 900);`), 'token, 900000, limit'],
  [
    semaphore(`${COUNT} await redis.pexpire('semaphore:a', settings.holdMs);`),
    'token, settings.holdMs, limit',
  ],
  [js("'EX', 10, 'NX'", "setInterval(() => redis.expire('lock:a', 60), 5000);"), "'EX', 10,"],
])('a fix keeps the expiry (%#)', async ([files, expected]) => {
  const fixes = await fixesIn(files);
  expect(fixes).toContain(expected);
  expect(fixes).not.toMatch(/guess|Replace/);
});

test('a renewal keeps its own expiry, which may differ from that of the acquire', async () => {
  const fixes = await fixesIn({
    'a.py':
      'def acquire(me): return redis.set("lock", me, nx=True, ex=10)\ndef renew(): redis.expire("lock", 60)',
  });
  expect(fixes).toContain('token, 60000)');
});

test.for<Files>([
  cache('10000'),
  cache('{ ttl: 10000 }'),
  js("'EXAT', settings.until, 'NX'"),
  js("settings.mode, 10000, 'NX'"),
  js("'EX', seconds, 'NX'", 'const seconds = settings.isSlow ? 10000 : 60;'),
  python('None, 10000'),
  java('redis.opsForValue().setIfAbsent(…, 10000, unit)'),
  java('redisUtil.setNx(…, 10000)'),
  semaphore(
    `await redis.zremrangebyscore('semaphore:a', 0, Date.now() - 10000);
    if ((await redis.zcard('semaphore:a')) >= 3) return;
    await redis.zadd('semaphore:a', Date.now(), id);
    await redis.expire('semaphore:a', 86400);`,
    "await redis.zrem('semaphore:a', id)",
  ),
  {
    'a.py': `def acquire_lock(r):
    if r.setnx("lock:a", time.time() + 10000):
        return True
    return float(r.get("lock:a")) < time.time() and r.getset("lock:a", time.time() + 10000)`,
  },
])('an expiry that is not known for sure becomes a placeholder (%#)', async (files) => {
  const fixes = await fixesIn(files);
  expect(fixes).toMatch(/Replace ttl(Ms|_ms) with the code's own expiry, in milliseconds/);
  expect(fixes).not.toMatch(/\d\d/);
});

test('only code without an expiry gets a guess', async () => {
  expect(await fixesIn(js("'NX'"))).toContain('30 s is a guess');
  expect(await fixesIn(semaphore(COUNT))).toContain('30 s is a guess');
});
