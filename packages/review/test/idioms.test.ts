/** A lock gets the same verdict whichever idiom of its language it uses. */
import { describe, expect, test, vi } from 'vitest';
import { scanFiles, UNLOCK } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

async function verdictOn(file: string, text: string): Promise<string> {
  const { inventory } = await scanFiles({ [file]: text });
  return inventory
    .map(({ faults, note, reason }) => faults.toSorted().join() || note || reason || 'clear')
    .join();
}

describe.each([
  ['its class', 'class Payout\nHELPERS\nJOB\nend', ''],
  ['its class, through self', 'class Payout\nHELPERS\nJOB\nend', 'self.'],
  ['a superclass', 'class Base\nHELPERS\nend\nclass Payout < Base\nJOB\nend', ''],
  ['a module', 'module Single\nHELPERS\nend\nclass Payout\ninclude Single\nJOB\nend', ''],
  ['the top level', 'HELPERS\nJOB', ''],
])('a Ruby call without parentheses to a method of %s', (_, layout, receiver) => {
  const helpers = `def grab_lock
  $redis.set("lock:payout", SecureRandom.uuid, nx: true, ex: 60)
end
def free_lock
  $redis.del("lock:payout")
end`;
  test.for([
    ['Bank.pay(1)\nensure\nfree_lock', 'blind-delete,releases-others-lock'],
    ['begin\nBank.pay(1)\nensure\nfree_lock\nend', 'blind-delete'],
  ] as const)('followed by %j: %s', async ([rest, verdict]) => {
    const job = `def settle\nreturn unless ${receiver}grab_lock\n${rest}\nend`;
    expect(await verdictOn('a.rb', layout.replace('HELPERS', helpers).replace('JOB', job))).toBe(verdict);
  });
});

const TIMER = "const timer = setTimeout(() => reject(new Error('late')), 200);";
const promise = (body: string): string => `new Promise((resolve, reject) => { ${body} })`;
const SET = "redis.set('lock:a', token, 'PX', 9000, 'NX')";
const TRY_LOCK = `async function tryLock(token) { return (await ${SET}) === 'OK'; }`;
const withDeadline = (race: string, attempt: string, onError: string, setUp = ''): string => `
function expiry(ms) { return ${promise(TIMER)}; }
function inTime(pending) { ${race}; }
${attempt === SET ? '' : TRY_LOCK}
export async function exclusively(work) {
  const token = uuid();
  let got;
  try { got = await inTime(${attempt}); } catch (error) { ${onError}; }
  if (!got) return;
  try { ${setUp} await work(); } finally { await redis.eval(${UNLOCK}, 1, 'lock:a', token); }
}`;

describe.each([
  `return ${promise(`${TIMER} pending.then(resolve, reject);`)}`,
  `return ${promise(`pending.then(resolve).catch(reject); ${TIMER}`)}`,
  `return ${promise(`${TIMER} pending.then(resolve, (error) => reject(error)).finally(() => clearTimeout(timer));`)}`,
  `return ${promise(`${TIMER} pending.then((reply) => { clearTimeout(timer); resolve(reply); }, reject);`)}`,
  `return ${promise('pending.then((reply) => resolve(reply), reject); setTimeout(() => resolve(null), 200);')}`,
  `let done = false; return ${promise('setTimeout(() => { done = true; reject(new Error()); }, 200); pending.then((reply) => { if (!done) resolve(reply); }, reject);')}`,
  `return ${promise(`${TIMER} Promise.resolve(pending).finally(() => clearTimeout(timer)).then(resolve, reject);`)}`,
  `return Promise.race([pending, ${promise('setTimeout(reject, 200);')}])`,
  `try { return Promise.race([pending, ${promise(TIMER)}]) } finally { clearTimeout(timer) }`,
  `return Promise.race([pending, ${promise(TIMER)}])`,
  'const late = expiry(200); return Promise.race([late, pending])',
])('an acquire that races a timer: %s', (race) => {
  test.for([
    [SET, 'return work()', 'fails-open'],
    [SET, 'throw error', 'clear'],
    ['tryLock(token)', 'return work()', 'fails-open'],
    ['tryLock(token)', 'return', 'clear'],
  ] as const)('%s, and `%s` after an error: %s', async ([attempt, onError, verdict]) => {
    expect(await verdictOn('a.js', withDeadline(race, attempt, onError))).toBe(verdict);
  });
});

test.for([
  ['return work()', /work may run without the lock/],
  ['return', /^clear$/],
] as const)(
  'a function with too many paths to trace runs `%s` after an error',
  async ([onError, verdict]) => {
    const steps = Array.from({ length: 6 }, (_, i) => `if (await redis.get('option:${i}')) apply(${i});`);
    const code = withDeadline('return pending', SET, onError, 'prepare();'.repeat(60)).replace(
      `inTime(${SET})`,
      SET,
    );
    expect(await verdictOn('a.js', `${code} function prepare() { ${steps.join('\n')} }`)).toMatch(verdict);
  },
);

test('a lock that fails open gets no all-clear if it races a timer that resolves', async () => {
  const race = `return Promise.race([pending, ${promise('setTimeout(() => resolve(false), 200);')}])`;
  expect(await verdictOn('a.js', withDeadline(race, SET, 'return work()'))).toBe('fails-open');
  expect(await verdictOn('a.js', withDeadline(race, 'tryLock(token)', 'return work()'))).not.toBe('clear');
});

test('a timer that ends the polling for a lock stops a refused caller', async () => {
  const poll = `setInterval(async () => { if (await ${SET}) resolve(); }, 50);`;
  const code = `export async function job(token) {
  await ${promise(TIMER + poll)};
  try { await pay(); } finally { await redis.del('lock:a'); }
}`;
  expect(await verdictOn('a.js', code)).toBe('blind-delete');
});

test.for([
  ['opsForValue().setIfAbsentAndAwait(key, token)', 'deleteAndAwait(key)', 'no-expiry'],
  [
    'opsForValue().setIfAbsentAndAwait(key, token, Duration.ofSeconds(9))',
    'unlinkAndAwait(key)',
    'blind-delete',
  ],
  [
    'opsForValue().setIfAbsentAndAwait(key, token, Duration.ofSeconds(9))',
    `executeAsFlow(RedisScript.of(${UNLOCK}), listOf(key), listOf(token))`,
    'clear',
  ],
  ['opsForHash().putIfAbsentAndAwait(key, id, token)', 'opsForHash().removeAndAwait(key, id)', 'no-expiry'],
] as const)("Spring's coroutine extension %s: %#", async ([acquire, release, verdict]) => {
  const code = `suspend fun ship(id: String) {
  val key = "lock:shipping"
  val token = UUID.randomUUID().toString()
  if (!redisTemplate.${acquire}) return
  try { pack(id) } finally { redisTemplate.${release} }
}`;
  expect(await verdictOn('a.kt', code)).toBe(verdict);
});

test.for([
  [
    'an acquire that a timer delays',
    `let got = false; await ${promise(`setTimeout(async () => { got = await ${SET}; resolve(); }, jitter());`)}; if (!got) return;`,
    'blind-delete',
  ],
  [
    'a refusal that a timer turns into an error',
    `if (!(await ${SET})) await ${promise(TIMER)};`,
    'blind-delete',
  ],
  [
    '`Promise.any` with a timer',
    `if (!(await Promise.any([${SET}, ${promise(TIMER)}]))) return;`,
    'blind-delete',
  ],
  [
    'a wait for an event, with a deadline',
    `await ${promise(`${TIMER} redis.once('ready', resolve);`)}; if (!(await ${SET})) return;`,
    'blind-delete',
  ],
  [
    'a race with a timer and an abort signal',
    `${TRY_LOCK} if (!(await Promise.race([tryLock(token), ${promise(TIMER)}, once(signal, 'abort')]))) return;`,
    'blind-delete',
  ],
  [
    'a rejection handler that reports success',
    `if (!(await ${promise(`${SET}.then(resolve, () => resolve(true));`)})) return;`,
    'blind-delete,fails-open',
  ],
  [
    'a rejection handler that reports a refusal',
    `if (!(await ${promise(`${SET}.then(resolve, () => resolve(false));`)})) return;`,
    'blind-delete',
  ],
] as const)('%s is traced', async ([, acquire, verdict]) => {
  const code = `export async function job(token) {
  ${acquire}
  try { await pay(); } finally { await redis.del('lock:a'); }
}`;
  expect(await verdictOn('a.js', code)).toBe(verdict);
});

test.for([
  ['\ninclude Endless\ninclude Timed', 'yes'],
  ['\ninclude Timed\ninclude Endless', 'no'],
  ['\ninclude Timed, Endless', 'yes'],
  [' < Base\ninclude Timed', 'yes'],
  ['\ninclude Cache::Settings', 'no'],
  ['\ninclude Billing::Settings', 'unknown'],
  ['\ninclude Settings', 'unknown'],
  ['\ninclude Endless::Other', 'unknown'],
] as const)(
  "Ruby's method lookup for `class Payout%j` gives the timeout %s",
  async ([ancestors, timeout]) => {
    const ttl = (value: string): string => `\ndef ttl\n${value}\nend\nend`;
    const { inventory } = await scanFiles({
      'a.rb': `class Base${ttl('nil')}
module Endless${ttl('nil')}
module Cache
module Settings${ttl('nil')}
end
module Jobs
module Timed${ttl('30')}
end
module Jobs
class Payout${ancestors}
def with_lock(token)
  return unless $redis.set("lock:payout", token, nx: true, ex: ttl)
  yield
  $redis.eval(${UNLOCK}, keys: ["lock:payout"], argv: [token])
end
end
end`,
    });
    expect(inventory).toMatchObject([{ timeout }]);
  },
);

test.for([
  ['raise', 'blind-delete'],
  ['fail Busy', 'blind-delete'],
  ['abort "busy"', 'blind-delete'],
  ['exit', 'blind-delete'],
  ['exit 1', 'blind-delete'],
  ['warn "busy"', 'blind-delete,releases-others-lock,two-holders'],
] as const)('a refused Ruby caller that runs `%s`: %s', async ([reaction, verdict]) => {
  const code = `def grab_lock
  $redis.set("lock:payout", SecureRandom.uuid, nx: true, ex: 60)
end
def settle
  ${reaction} unless grab_lock
  begin
    Bank.pay(1)
  ensure
    $redis.del("lock:payout")
  end
end`;
  expect(await verdictOn('a.rb', code)).toBe(verdict);
});
