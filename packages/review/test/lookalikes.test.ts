/** Sound code that resembles a bug, each beside the bug that has to be reported. */
import { describe, expect, test, vi } from 'vitest';
import { scanFiles, UNLOCK } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

async function faultsOf(file: string, text: string): Promise<string[]> {
  return (await scanFiles({ [file]: text })).findings.map(({ fault }) => fault);
}

describe('a method that is named like that of the Redis lock', () => {
  // Each caller ignores the result of the acquire, which is a bug only if it calls the Redis lock.
  const FAULT = 'releases-others-lock';
  const go = (parameters: string, rest: string): string => `package jobs
import "github.com/redis/go-redis/v9"
type Mutex struct{ rdb *redis.Client }
func (m *Mutex) Lock(${parameters}) bool { return m.rdb.SetNX(ctx, "lock:"+key, "1", time.Minute).Val() }
func (m *Mutex) Unlock(${parameters}) { m.rdb.Del(ctx, "lock:"+key) }
${rest}`;
  const use = (receiver: string, args = ''): string =>
    `{\n${receiver}.Lock(${args})\ndefer ${receiver}.Unlock(${args})\nwork()\n}`;

  test.for([
    ['it lacks the arguments', 'key string', `func Tally() ${use('mu')}`],
    ['its receiver is named like the type', 'key string', `func Tally() ${use('mutex')}`],
    ['its receiver is a sync.Mutex', '', `var mu sync.Mutex\nfunc Tally() ${use('mu')}`],
    ['its receiver is a parameter of that type', '', `func Tally(mu *sync.Mutex) ${use('mu')}`],
    [
      'its receiver is a field of that type',
      '',
      `type T struct{ mu sync.RWMutex }\nfunc Tally(t *T) ${use('t.mu')}`,
    ],
  ] as const)('is another method in Go if %s', async ([, parameters, rest]) => {
    expect(await faultsOf('a.go', go(parameters, rest))).not.toContain(FAULT);
  });

  test('is the Redis lock in Go if a local variable hides a mutex', async () => {
    const text = go('', `var mu sync.Mutex\nfunc Tally() {\nmu := lockOf(job)\n${use('mu')}\n}`);
    expect(await faultsOf('a.go', text)).toContain(FAULT);
  });

  test('is the Redis lock in Go if it gets a key, although a field of that name is a mutex', async () => {
    const rest = `type Cache struct{ Mutex sync.Mutex }\nfunc Tally() ${use('global.Mutex', '"a"')}`;
    expect(await faultsOf('a.go', go('key string', rest))).toContain(FAULT);
  });

  test('is not a function of the package if a struct embeds the mutex', async () => {
    const text = go('key string', `type T struct{ sync.Mutex }\nfunc (t *T) Tally() ${use('t')}`);
    expect(
      await faultsOf('a.go', text.replaceAll('(m *Mutex) ', '').replaceAll('m.rdb', 'rdb')),
    ).not.toContain(FAULT);
  });

  test.for([
    ['', ''],
    ['key string', '"a"'],
    ['key string, options ...Option', '"a"'],
    ['key string, owner string', 'keyAndOwner()'],
  ] as const)('is Lock(%s) in Go if it gets (%s)', async ([parameters, args]) => {
    expect(await faultsOf('a.go', go(parameters, `func Tally() ${use('mu', args)}`))).toContain(FAULT);
  });

  const SOURCES = {
    'a.py': `import redis
class Locks:
    def acquire(self, key):
        return self.redis.set("lock:" + key, 1, nx=True, ex=9)
    def release(self, key):
        self.redis.delete("lock:" + key)
def tally(mu):
    mu.acquire(ARGS)
    work()
    mu.release(ARGS)`,
    'a.rb': `class Locks
  def lock(key)
    @redis.set("lock:#{key}", 1, nx: true, ex: 9)
  end
  def unlock(key)
    @redis.del("lock:#{key}")
  end
end
def tally(mu)
  mu.lock(ARGS)
  work()
  mu.unlock(ARGS)
end`,
    'A.java': `class Locks {
  boolean lock(/* without its prefix */ String key) { return redis.opsForValue().setIfAbsent("lock:" + key, "1", Duration.ofSeconds(9)); }
  void unlock(String key) { redis.delete("lock:" + key); }
}
class Jobs { void tally() { rw.writeLock().lock(ARGS); work(); rw.writeLock().unlock(ARGS); } }`,
    'a.kt': `class Locks {
  fun lock(key: String): Boolean { return redis.opsForValue().setIfAbsent("lock:" + key, "1", Duration.ofSeconds(9)) }
  fun unlock(key: String) { redis.delete("lock:" + key) }
}
fun tally() {
  mu.lock(ARGS)
  work()
  mu.unlock(ARGS)
}
`,
    'a.cs': `class Locks {
  bool Acquire(string key) { return redis.StringSet("lock:" + key, "1", TimeSpan.FromSeconds(9), When.NotExists); }
  void Release(string key) { redis.KeyDelete("lock:" + key); }
}
class Jobs { void Tally() { mu.Acquire(ARGS); Work(); mu.Release(ARGS); } }`,
    'a.php': `<?php class Locks {
  function lock($key) { return $this->redis->set('lock:' . $key, 1, ['nx', 'ex' => 9]); }
  function unlock($key) { $this->redis->del('lock:' . $key); }
}
function tally($mu) { $mu->lock(ARGS); work(); $mu->unlock(ARGS); }`,
    'a.ts': `class Locks {
  lock(key) { return redis.set('lock:' + key, '1', 'EX', 9, 'NX'); }
  unlock(key) { return redis.del('lock:' + key); }
}
export async function tally(mu) { await mu.lock(ARGS); await work(); await mu.unlock(ARGS); }`,
  };

  const REQUIRING_KEY = Object.entries(SOURCES).filter(([file]) => file !== 'a.cs');

  test.for(REQUIRING_KEY)('is the Redis lock in %s only if it gets a key', async ([file, text]) => {
    expect(await faultsOf(file, text.replaceAll('ARGS', '"a"'))).toContain(FAULT);
    expect(await faultsOf(file, text.replaceAll('ARGS', ''))).not.toContain(FAULT);
  });

  test.for([
    ['a.py', ', key)', ', key="a")'],
    ['a.py', '    def ', '    @with_key\n    def '],
    ['a.py', 'ARGS', 'key="a"'],
    ['a.py', 'ARGS', '**options'],
    ['a.rb', 'ARGS', '*args'],
    ['a.rb', 'ARGS', 'id: 1'],
    ['a.ts', '(key)', '(key?: string)'],
    ['a.kt', 'key: String', 'key: String = "a"'],
    ['a.cs', 'class Locks', 'class Locks : ILocks'],
    ['a.cs', 'string key', 'string key = "a"'],
  ] as const)('is still the Redis lock in %s if %j becomes %j', async ([file, from, to]) => {
    expect(await faultsOf(file, SOURCES[file].replaceAll(from, to).replaceAll('ARGS', ''))).toContain(FAULT);
  });

  test('is the Redis lock in C# if it extends the type of its key', async () => {
    const text = SOURCES['a.cs']
      .replace(/class Locks|bool Acquire|void Release/g, 'static $&')
      .replaceAll('string key', 'this string key');
    expect(await faultsOf('a.cs', text.replaceAll('ARGS', ''))).toContain(FAULT);
  });

  test.for([
    [
      'implements Base',
      '"a"',
      'interface Base { default boolean lock(String key) { return lock(key, 9); } }',
    ],
    ['extends Base', '"a"', 'abstract class Base { boolean lock(String key) { return lock(key, 9); } }'],
    ['extends Middle', '', 'abstract class Base { boolean lock() { return lock("a", 9); } }'],
  ] as const)('is an inherited overload in Java if the lock %s', async ([parent, args, base]) => {
    const { findings } = await scanFiles({
      'Base.java': base,
      'Middle.java': 'abstract class Middle extends Base {}',
      'Locks.java': `class Locks ${parent} {
  boolean lock(String key, long ttl) { return redis.opsForValue().setIfAbsent("lock:a", "1", Duration.ofSeconds(9)); }
  void unlock() { redis.delete("lock:a"); }
}`,
      'Jobs.java': `class Jobs { Locks locks; void tally() { locks.lock(${args}); work(); locks.unlock(); } }`,
    });
    expect(findings.map(({ fault }) => fault)).toContain(FAULT);
  });

  test('may be the Redis lock in JavaScript, where any argument is optional', async () => {
    expect(await faultsOf('a.js', SOURCES['a.ts'].replaceAll('ARGS', ''))).toContain(FAULT);
  });
});

describe('a possible lock with neutral names', () => {
  const SET = `export const mayPrint = () => redis.set('labels_underway', 1, 'EX', 60, 'NX');\n`;
  const DEL = `export const printed = () => redis.del('labels_underway');`;

  test.for([
    ['another function deletes its key, but no name shows that it is a lock', { 'a.js': SET + DEL }],
    ['its key is deleted by code that could not be traced', { 'a.js': SET, 'b.js': DEL }],
    ['no release was found', { 'a.js': SET }],
    ['no release was found', { 'a.js': SET + DEL.replace('labels_underway', 'paper') }],
  ] as const)('is listed because %s (%#)', async ([reason, files]) => {
    expect((await scanFiles(files)).inventory).toMatchObject([{ status: 'not-understood', reason }]);
  });
});

describe('the repair of a missing expiry', () => {
  const FAULT = 'ttl-check-never-true';
  const EXPIRE = 'redis.expire("lock:a", 9)';
  const python = (repair: string): string => `
def acquire_lock(token):
    if redis.set("lock:a", token, nx=True, ex=9):
        return True
    ttl = redis.ttl("lock:a")
    ${repair.replaceAll('\n', '\n    ')}
    return False`;

  test.for([
    `if not ttl or ttl == -1: ${EXPIRE}`,
    `if ttl == -1 or not ttl: ${EXPIRE}`,
    `if ttl is None or ttl < 0: ${EXPIRE}`,
    `if not ttl or ttl < 30: ${EXPIRE}`,
    `if not ttl or ttl in (-1, -2): ${EXPIRE}`,
    `if ttl in (-1, -2) or not ttl: ${EXPIRE}`,
    `if ttl not in (-1, -2) and ttl: return False\n${EXPIRE}`,
    `if not (ttl and ttl > 0): ${EXPIRE}`,
    `if ttl and ttl != -1: return False\n${EXPIRE}`,
    `if ttl and ttl not in (-1, -2): return False\n${EXPIRE}`,
    `if not ttl: ${EXPIRE}\nelif ttl == -1: ${EXPIRE}`,
    `endless = not ttl or ttl == -1\nif endless: ${EXPIRE}`,
    'if not ttl or ttl == -1: redis.delete("lock:a")',
    'if ttl < 0 and ttl in (-1,): redis.delete("lock:a")',
  ])('runs in %j', async (repair) => {
    expect(await faultsOf('a.py', python(repair))).toEqual([]);
  });

  test.for([
    `if not ttl: ${EXPIRE}`,
    `if not ttl or ttl == -2: ${EXPIRE}`,
    `if ttl in (0, -2) or not ttl: ${EXPIRE}`,
    `if not ttl and ttl not in (-2,): ${EXPIRE}`,
    `if ttl is None or ttl == 0: ${EXPIRE}`,
    `if not ttl or ttl > 60: ${EXPIRE}`,
    `if not ttl: ${EXPIRE}\nif ttl > 60: ${EXPIRE}`,
    `if not ttl or 0 < ttl and ttl < 5: ${EXPIRE}`,
    `if not ttl or forced: ${EXPIRE}`,
    `if ttl == -1 and not ttl: ${EXPIRE}`,
    `if not ttl: ${EXPIRE}\nelif ttl == -1: alert()`,
    `if not ttl or redis.ttl("other") == -1: ${EXPIRE}`,
    `if ttl == -1: return False\nif not ttl or ttl < 5: ${EXPIRE}`,
    `if ttl != -1 and (not ttl or ttl < 5): ${EXPIRE}`,
    `if ttl < 0: return False\nif not ttl or ttl == -1: ${EXPIRE}`,
    `if not ttl and ttl in (-1, -2): ${EXPIRE}`,
    `if not ttl and ttl not in (-1, -2): ${EXPIRE}`,
  ])('never runs in %j', async (repair) => {
    expect(await faultsOf('a.py', python(repair))).toContain(FAULT);
  });

  test.for(
    Object.entries({
      'a.js': `export async function lock(token) {
  if (await redis.set('lock:a', token, 'EX', 9, 'NX')) return true;
  const ttl = await redis.ttl('lock:a');
  if (!ttl || ttl === -1) await ${EXPIRE};
  return false;
}`,
      'a.rb': `def lock(token)
  return true if redis.set("lock:a", token, nx: true, ex: 9)
  ttl = redis.ttl("lock:a")
  ${EXPIRE} if ttl.nil? || ttl == -1
  false
end`,
      'A.java': `class A { boolean lock(String token) {
  if (redis.setnx("lock:a", token) == 1) { ${EXPIRE}; return true; }
  Long ttl = redis.ttl("lock:a");
  if (ttl == null || ttl == -1L) ${EXPIRE};
  return false;
} }`,
    }),
  )('runs in %s only if the second condition accepts -1', async ([file, text]) => {
    expect(await faultsOf(file, text.replace('-1', '-2'))).toContain(FAULT);
    expect(await faultsOf(file, text)).not.toContain(FAULT);
  });
});

describe('a list that is popped beside a sound semaphore', () => {
  const python = (body: string): string => `import redis, uuid
r = redis.Redis()
TAKE = """local now = redis.call('TIME')[1]
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2]) then return 0 end
redis.call('ZADD', KEYS[1], now + 30, ARGV[1]) return 1"""
def take(token):
    return r.eval(TAKE, 1, 'holders', token, 5) == 1
def with_semaphore(work):
    token = uuid.uuid4().hex
${body}
    try:
        work()
    finally:
        r.zrem('holders', token)
        r.lpush('freed', 1)
`;

  test('has no permits if a refused caller waits on it, and then tries again', async () => {
    const body = `    taken = take(token)
    if not taken and r.blpop('freed', 5):
        taken = take(token)
    if not taken:
        raise TimeoutError()`;
    expect(await faultsOf('a.py', python(body))).toEqual([]);
  });

  test.for([
    [
      'beside the semaphore',
      `    if not r.blpop('freed', 5) or not take(token):\n        raise TimeoutError()`,
    ],
    ['instead of it', `    if not take(token) and not r.blpop('freed', 5):\n        raise TimeoutError()`],
  ] as const)('has permits if an item admits the caller %s', async ([, body]) => {
    expect(await faultsOf('a.py', python(body))).toContain('semaphore-leak');
  });
});

describe("a lock of Python's standard library, beside an asynchronous Redis lock", () => {
  const faultsWith = async (name: string, imports: string, make: string): Promise<string[]> => {
    const { findings } = await scanFiles({
      'lock.py': `import redis, uuid
class ${name}:
    async def acquire(self, timeout=None):
        self.token = uuid.uuid4().hex
        return await self.redis.set("lock:job", self.token, nx=True, ex=9)
    async def release(self):
        await self.redis.eval(${UNLOCK}, 1, "lock:job", self.token)
`,
      'pool.py': `${imports}
class Pool:
    def __init__(self):
        self.guard = ${make}
    def reset(self):
        if not self.guard.acquire(timeout=5):
            raise TimeoutError()
        try:
            work()
        finally:
            self.guard.release()
`,
    });
    return findings.map(({ fault }) => fault);
  };

  test.for([
    ['Lock', 'import threading', 'threading.Lock()'],
    ['Lock', 'import multiprocessing', 'multiprocessing.Lock()'],
    ['Lock', 'from threading import Lock', 'Lock()'],
    ['RedisLock', 'import threading', 'threading.Lock()'],
    ['RedisLock', 'from threading import Lock', 'Lock()'],
  ] as const)('is not the class %s after "%s"', async ([name, imports, make]) => {
    expect(await faultsWith(name, imports, make)).toEqual([]);
  });

  test.for([
    ['import lock', 'lock.Lock()'],
    ['from lock import Lock', 'Lock()'],
  ] as const)('does not hide the Redis lock after "%s"', async ([imports, make]) => {
    expect(await faultsWith('Lock', imports, make)).toEqual(['two-holders']);
  });
});
