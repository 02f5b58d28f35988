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
