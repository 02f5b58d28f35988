/** A finding is `certain` only if it was traced: not if it rests on names, or on a branch that no caller takes. */
import { describe, expect, test, vi } from 'vitest';
import { doubtsOf } from '../src/report/doubts.ts';
import { scanFiles, UNLOCK } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

async function findingsOf(text: string, file = 'a.js'): Promise<string[]> {
  return (await scanFiles({ [file]: text })).findings.map(({ fault, sure }) => `${fault} ${sure}`);
}

const RELEASE = `export const unlock = (key, token) => redis.eval(${UNLOCK}, 1, key, token);`;
const job = (name: string, acquireArgs: string, releaseArgs = ''): string => `
export async function ${name}() {
  const token = randomUUID();
  if (!(await lock('lock:${name}', token${acquireArgs}))) return;
  try { await work(); } finally { await unlock('lock:${name}', token${releaseArgs}); }
}`;

describe('an acquire without an expiry in a branch', () => {
  const HELPER = `export async function lock(key, token, ttl = 0) {
  if (ttl) return redis.set(key, token, 'PX', ttl, 'NX');
  // COMMENT
  return redis.set(key, token, 'NX');
}
${RELEASE}`;
  const THROUGH_WRAPPER = `${HELPER}
export async function withLock(key, fn, ttl = 0) {
  const token = randomUUID();
  if (!(await lock(key, token, ttl))) return;
  try { await fn(); } finally { await unlock(key, token); }
}
export const backUp = () => withLock('lock:backup', copyFiles, TTL);`;

  test.for([
    ['its caller passes an expiry', HELPER + job('backup', ', 9000')],
    ['the caller of its caller does', THROUGH_WRAPPER.replace('TTL', '9000')],
  ] as const)('is a possible lock if %s', async ([, text]) => {
    const done = await scanFiles({ 'a.js': text });
    expect(done.findings).toEqual([]);
    expect(doubtsOf(done)).toMatchObject([{ kind: 'possible', line: 4, entry: { priority: 'high' } }]);
  });

  test('is not made a finding by the caller of another function with the same name', async () => {
    const { findings } = await scanFiles({
      'a.js': HELPER + job('backup', ', 9000'),
      'b.js': HELPER + job('restore', ', 9000'),
    });
    expect(findings).toEqual([]);
  });

  test('is a possible lock if its caller takes no lock at all', async () => {
    const done = await scanFiles({
      'a.py': `def run_job(job, exclusive=False):
    if exclusive:
        if not redis.setnx("lock:job", uuid4()):
            return
        try:
            job()
        finally:
            redis.delete("lock:job")
    else:
        job()

def nightly():
    run_job(back_up)
`,
    });
    expect(done.findings).toEqual([]);
    expect(doubtsOf(done)).toMatchObject([{ kind: 'possible', line: 3 }]);
  });

  test.for([
    ['its caller passes no expiry', HELPER + job('backup', '')],
    ['one of two callers passes none', HELPER + job('backup', ', 9000') + job('restore', '')],
    ['the caller of its caller passes none', THROUGH_WRAPPER.replace(', TTL', '')],
    ['it has no caller, so that any may come', HELPER],
  ] as const)('is certain if %s', async ([, text]) => {
    expect(await findingsOf(text)).toEqual(['no-expiry certain']);
  });

  test.for([
    ['a setting decides on the branch', HELPER + job('backup', ', settings.ttl')],
    [
      'one call of it was not traced',
      `${HELPER}${job('backup', ', 9000')}\nexport const restore = () => new Remote().lock('lock:b', id);`,
    ],
  ] as const)('is likely if %s', async ([, text]) => {
    expect(await findingsOf(text)).toEqual(['no-expiry likely']);
  });

  const PYTHON = `def run_locked(name, job, ttl=None):
    token = uuid4()
    if ttl:
        won = redis.set("lock:" + name, token, nx=True, ex=ttl)
    else:
        won = redis.setnx("lock:" + name, token)
    if won:
        job()
        redis.eval(${UNLOCK}, 1, "lock:" + name, token)

def nightly():
    run_locked("backup", back_up, 60)
`;
  const CALLED = HELPER + job('backup', ', 9000');
  const USE = "\nexport const restore = () => take('lock:b', id);";

  test.for([
    ['is passed as a callback', { 'a.js': `${CALLED}\nretry(lock, 'lock:b', id);` }],
    ['is bound', { 'a.js': `${CALLED}\nconst take = lock.bind(null);${USE}` }],
    ['is imported with as', { 'a.js': CALLED, 'b.js': `import { lock as take } from './a.js';${USE}` }],
    [
      'is required by another name',
      { 'a.js': CALLED, 'b.js': `const { lock: take } = require('./a');${USE}` },
    ],
    ['is exported with as', { 'a.js': CALLED, 'index.js': "export { lock as take } from './a.js';" }],
    [
      'is a default export',
      { 'a.js': CALLED.replace('export', 'export default'), 'b.js': `import take from './a.js';${USE}` },
    ],
    [
      'is called by a string',
      { 'a.js': CALLED, 'b.js': "import * as all from './a.js';\nall['lock']('lock:b', id);" },
    ],
    ['is looked up by a string', { 'a.py': `${PYTHON}\ngetattr(jobs, "run_locked")("b", restore)` }],
    ['runs in a thread', { 'a.py': `${PYTHON}\nThread(target=run_locked, args=("b", restore)).start()` }],
    [
      'is called in a file that does not mention a lock',
      {
        'a.py': PYTHON.replaceAll('run_locked', 'run_once'),
        'b.py': 'from a import run_once\nrun_once("restore", restore)',
      },
    ],
    [
      'is called in a language that is not supported',
      { 'a.js': CALLED, 'b.vue': "<script>import { lock } from './a.js'; lock('b', id);</script>" },
    ],
    ['is registered with a framework', { 'a.py': `@app.task\n${PYTHON}` }],
  ] as const)('is likely if its function also %s', async ([, files]) => {
    const { findings } = await scanFiles(files);
    expect(findings).toMatchObject([{ fault: 'no-expiry', sure: 'likely' }]);
  });

  test.for([
    ['its function is exported by name', `${CALLED}\nmodule.exports = { lock, unlock };`],
    ['its function is in a list of exports', `${CALLED.replace('export ', '')}\nexport { lock };`],
    ['a variable has the name of its function', `${CALLED}\nfunction show(lock) { print(lock); }`],
  ] as const)('stays a possible lock if %s', async ([, text]) => {
    expect(await findingsOf(text)).toEqual([]);
  });

  test.for([
    ['ttl: nil', [{ fault: 'no-expiry', sure: 'certain', line: 6 }]],
    ['ttl = nil', [{ fault: 'no-expiry', sure: 'certain', line: 6 }]],
    ['ttl: 30', []],
  ] as const)(
    'is judged by the default %s, and not by the block of a Ruby caller',
    async ([ttl, expected]) => {
      const { findings } = await scanFiles({
        'a.rb': `def with_lock(name, ${ttl})
  token = SecureRandom.uuid
  won = if ttl
    redis.set("lock:#{name}", token, nx: true, ex: ttl)
  else
    redis.setnx("lock:#{name}", token)
  end
  return unless won
  yield
  redis.eval(${UNLOCK}, keys: ["lock:#{name}"], argv: [token])
end

def nightly
  with_lock("backup") { back_up }
end
`,
      });
      expect(findings).toMatchObject(expected);
    },
  );

  test.for([
    ['a lambda', 'with_lock("backup", -> { 30 })'],
    ['a lambda before a block', 'with_lock("backup", -> { 30 }) { back_up }'],
    ['part of a splat before a block', 'with_lock(*settings) { back_up }'],
    ['part of a splat before a forwarded block', 'with_lock(*settings, &work)'],
  ] as const)('is not reported if a Ruby caller gives the duration as %s', async ([, call]) => {
    const text = `def with_lock(name, ttl = nil)
  token = SecureRandom.uuid
  options = { nx: true }
  options[:ex] = ttl.call if ttl
  return unless redis.set("lock:#{name}", token, **options)
  back_up
ensure
  redis.eval(${UNLOCK}, keys: ["lock:#{name}"], argv: [token])
end

def nightly
  ${call}
end
`;
    expect(await findingsOf(text, 'a.rb')).toEqual([]);
  });

  test.for([
    ['[ttl.to_i, 30].max', 'yes'],
    ['[ttl.to_i, ENV["TTL"].to_i].max', 'yes'],
    ['[ttl, 30].compact.first', 'yes'],
    ['[ttl, 30].compact.max', 'yes'],
    ['[ttl, nil, 30].compact.first', 'yes'],
    ['[ttl, settings.ttl].compact.first', 'unknown'],
    ['[ttl.to_i, 0].max', 'no'],
    ['[ttl, nil].compact.first', 'no'],
  ] as const)('has the timeout of the Ruby fallback %s', async ([expiry, timeout]) => {
    const text = `def with_lock(name, ttl = nil)
  token = SecureRandom.uuid
  return unless redis.set("lock:#{name}", token, nx: true, ex: ${expiry})
  yield
  redis.eval(${UNLOCK}, keys: ["lock:#{name}"], argv: [token])
end

def nightly
  with_lock("backup") { back_up }
end
`;
    expect((await scanFiles({ 'a.rb': text })).inventory).toMatchObject([{ timeout }]);
  });

  test('is not missing if it is set in a Ruby block whose parameter is named like a duration', async () => {
    const text = `def traced(name, &lease_block)
  lease_block.call
end

def nightly
  token = SecureRandom.uuid
  return unless redis.setnx("lock:backup", token)
  traced("ttl") { redis.expire("lock:backup", 30) }
  back_up
  redis.eval(${UNLOCK}, keys: ["lock:backup"], argv: [token])
end
`;
    expect(await findingsOf(text, 'a.rb')).toEqual(['expiry-in-second-step certain']);
  });

  test.for(['no-expiry', 'possible-lock'])('is silenced by holdfast-ignore %s', async (name) => {
    const text = HELPER.replace('COMMENT', `holdfast-ignore ${name}: unused`) + job('backup', ', 9000');
    const done = await scanFiles({ 'a.js': text });
    expect([...done.findings, ...doubtsOf(done)]).toEqual([]);
    expect(done.silenced.length + done.silencedDoubts.length).toBe(1);
  });

  test('does not make a release that it shares with the other branch less certain', async () => {
    const text = `async function lock(key, token, ttl = 0) {
  if (!ttl) return redis.set(key, token, 'PX', 60000, 'NX');
  return redis.set(key, token, 'PX', ttl, 'NX');
}
const unlock = (key) => redis.del(key);${job('backup', ', 9000')}`;
    expect(await findingsOf(text)).toEqual(['blind-delete certain']);
  });
});

describe('another bug in a branch', () => {
  const SOUND = "return redis.set(key, token, 'PX', 9000, 'NX');";
  const acquiring = (branch: string, args: string): string => `async function lock(key, token, old = false) {
  if (old) { ${branch} }
  ${SOUND}
}
${RELEASE}${job('backup', args)}`;
  const releasing = (branch: string, args: string): string => `async function lock(key, token) { ${SOUND} }
async function unlock(key, token, old = false) {
  if (old) { ${branch} }
  return redis.eval(${UNLOCK}, 1, key, token);
}${job('backup', '', args)}`;

  test.for([
    [
      'expiry-in-second-step',
      acquiring,
      'if (!(await redis.setnx(key, token))) return false; await redis.expire(key, 9); return true;',
    ],
    ['no-owner', acquiring, "return redis.set(key, '1', 'PX', 9000, 'NX');"],
    ['blind-delete', releasing, 'return redis.del(key);'],
    ['compare-then-delete', releasing, 'if ((await redis.get(key)) === token) await redis.del(key); return;'],
    ['blind-renew', releasing, 'return redis.expire(key, 9);'],
  ] as const)('%s is certain only if a caller takes the branch', async ([fault, code, branch]) => {
    expect(await findingsOf(code(branch, ''))).toEqual([`${fault} likely`]);
    expect(await findingsOf(code(branch, ', true'))).toEqual([`${fault} certain`]);
  });

  test('semaphore-leak is certain only if a caller takes the branch', async () => {
    const code = (args: string): string => `async function withSlot(fn, limited = false) {
  if (!limited) return fn();
  if ((await redis.incr('semaphore:a')) > 3) { await redis.decr('semaphore:a'); return; }
  try { await fn(); } finally { await redis.decr('semaphore:a'); }
}
export const backUp = () => withSlot(copyFiles${args});`;
    expect(await findingsOf(code(''))).toEqual(['semaphore-leak likely']);
    expect(await findingsOf(code(', true'))).toEqual(['semaphore-leak certain']);
  });
});

describe('a command in another method', () => {
  const locker = (key: string, method: string): string => `export class Locker {
  async acquire(key, token) { return redis.set(${key}, token, 'PX', 9000, 'NX'); }
  async release(key, token) { return redis.eval(${UNLOCK}, 1, ${key}, token); }
  async ${method}
}`;

  describe.each([
    ['blind-renew', 'extend', 'await redis.expire(KEY, 9);'],
    ['blind-delete', 'unlock', 'await redis.del(KEY);'],
    ['compare-then-delete', 'unlock', 'if ((await redis.get(KEY)) === token) await redis.del(KEY);'],
  ])('%s', (fault, name, body) => {
    const method = (key: string, parameter = 'key', called = name): string =>
      `${called}(${parameter}, token) { ${body.replaceAll('KEY', key)} }`;

    test.for(["'lock:' + key", 'this.key', 'key'])('is certain if both use the key %s', async (key) => {
      expect(await findingsOf(locker(key, method(key)))).toEqual([`${fault} certain`]);
    });

    test('is likely if only names tie it to the lock', async () => {
      expect(await findingsOf(locker("'lock:' + key", method('id', 'id')))).toEqual([`${fault} likely`]);
    });

    test('is likely if a method for something else has a parameter of the same name', async () => {
      const text = locker('key', method('key', 'key', `${name}Session`));
      expect(await findingsOf(text)).toEqual([`${fault} likely`]);
    });

    test('is still silenced by its name', async () => {
      const text = locker("'lock:' + key", `${method('id', 'id')} // holdfast-ignore ${fault}: short jobs`);
      expect(await findingsOf(text)).toEqual([]);
    });
  });

  test('no-owner is certain only if the release is that of its key', async () => {
    const code = (key: string): string => `export class Locker {
  async acquire(id) { return redis.set('lock:' + id, '1', 'PX', 9000, 'NX'); }
  async release(id) { await redis.del(${key}); }
}`;
    expect(await findingsOf(code("'lock:' + id"))).toEqual(['no-owner certain', 'blind-delete certain']);
    expect(await findingsOf(code('id'))).toEqual(['no-owner likely', 'blind-delete likely']);
  });

  test('semaphore-leak is certain only if the release is that of its key', async () => {
    const code = (key: string): string => `export class Semaphore {
  async acquire(id) {
    if ((await redis.incr('slots:' + id)) <= 3) return true;
    await redis.decr('slots:' + id);
    return false;
  }
  async release(id) { await redis.decr(${key}); }
}`;
    expect(await findingsOf(code("'slots:' + id"))).toEqual(['semaphore-leak certain']);
    expect(await findingsOf(code('id'))).toEqual(['semaphore-leak likely']);
  });
});

test('two keys that were both lost are not taken for certain to be the same', async () => {
  const { findings } = await scanFiles({
    'a.py': `def key_of(name): return None
def acquire_lock(redis, token): return redis.set(key_of("lock"), token, nx=True, ex=9)
def release_lock(redis, token): redis.eval(${UNLOCK}, 1, key_of("lock"), token)
def keep_lock_statistics(redis): redis.expire(key_of("statistics"), 60)`,
  });
  expect(findings.filter(({ sure }) => sure === 'certain')).toEqual([]);
});
