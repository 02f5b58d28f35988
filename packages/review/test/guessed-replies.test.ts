/** A lock or a semaphore is not cleared if its caller may take a refusal or an outage for a grant. */
import { describe, expect, test } from 'vitest';
import { verdictOn } from './project.ts';

const SEMAPHORE = {
  key: 'permits',
  enter: `local now = redis.call('TIME')[1]
redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now)
if redis.call('ZCARD', KEYS[1]) >= 4 then return 0 end
redis.call('ZADD', KEYS[1], now + 30, ARGV[1])
return 1`,
  leave: "return redis.call('ZREM', KEYS[1], ARGV[1])",
};
const LOCK = {
  key: 'lock:render',
  enter: "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 9000) then return 1 end return 0",
  leave: "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end",
};

const timer = (rest: string): string => `new Promise((resolve) => setTimeout(${rest}))`;
const race = (other: string): string => `(await Promise.race([SEND, ${other}]))`;

describe.each([
  ['a semaphore', SEMAPHORE],
  ['a lock', LOCK],
])('%s', (_, { key, enter, leave }) => {
  const js = (body: string): Promise<string[]> =>
    verdictOn({
      'a.js': `import { setTimeout as delay } from 'node:timers/promises';
import { redis } from './redis.js';
const ENTER = \`${enter}\`;
const LEAVE = \`${leave}\`;
const release = (id) => redis.eval(LEAVE, 1, '${key}', id);
const inTime = (pending, late) => Promise.race([pending, ${timer('() => resolve(late), 200')}]);
export async function acquire() {
  const id = crypto.randomUUID();
  ${body.replaceAll('SEND', `redis.eval(ENTER, 1, '${key}', id)`)}
}`,
    });

  test.for([
    ["redis.status === 'ready' && !(await SEND)", ['fails-open likely']],
    ["redis.status !== 'ready' || !(await SEND)", []],
    [`!${race(timer('resolve, 200, 1'))}`, ['note']],
    [`!${race(timer('() => resolve(true), 200'))}`, ['note']],
    [`${race(timer('resolve, 200'))} === 0`, ['note']],
    ['!(await inTime(SEND, 1))', ['note']],
    [`!${race('delay(200, 1)')}`, ['note']],
    [`!${race('delay(200, 0)')}`, []],
    [`!${race('delay(200)')}`, []],
    [`!${race(timer('resolve, 200, 0'))}`, []],
    [`!${race(timer('resolve, 200'))}`, []],
    [`${race(timer("resolve, 200, 'late'"))} !== 1`, []],
    ['!(await inTime(SEND, false))', []],
    ["(await SEND) === '0'", ['note']],
    ["(await SEND) == '0'", []],
    ["String(await SEND) === '0'", []],
    ['(await SEND) === 0', []],
  ] as const)('in JavaScript, gives up if %s: %j', async ([refused, verdict]) => {
    const body = `if (${refused}) throw new Error('busy');
  try { await render(); } finally { await release(id); }`;
    expect(await js(body)).toEqual(verdict);
  });

  test.for([
    ["return (await SEND) !== '0';", ['note']],
    ['return inTime(SEND, 1);', ['note']],
    ["const reply = await SEND; return reply !== '0' && reply !== 0;", []],
    ['return inTime(SEND, 0);', []],
    ['return Boolean(await SEND);', []],
  ] as const)('leaves the work to an unknown caller with `%s`: %j', async ([body, verdict]) => {
    const exported = `${body} } export function releaseLock(id) { return release(id);`;
    expect(await js(exported)).toEqual(verdict);
  });

  test.for([
    ['with contextlib.suppress(redis.RedisError):\n        if not SEND: return', 'RELEASE', false],
    ['with suppress(KeyError, ConnectionError), span():\n        if not SEND: return', 'RELEASE', false],
    ['with suppress(KeyError):\n        if not SEND: return', 'RELEASE', true],
    ['if not SEND: return', 'with suppress(redis.RedisError): RELEASE', true],
  ] as const)('in Python, runs %j and then %j', async ([acquire, release, isCleared]) => {
    const source = `import contextlib, redis, uuid
ENTER = """${enter}"""
LEAVE = """${leave}"""
def exclusively():
    id = uuid.uuid4().hex
    ${acquire.replace('SEND', `r.eval(ENTER, 1, '${key}', id)`)}
    try:
        render()
    finally:
        ${release.replace('RELEASE', `r.eval(LEAVE, 1, '${key}', id)`)}`;
    expect(await verdictOn({ 'a.py': source })).toEqual(isCleared ? [] : ['fails-open likely']);
  });

  test.for([
    ['unless SEND', '0', ['note']],
    ['if !SEND', '0', ['note']],
    ['unless SEND', 'false', []],
    ['unless SEND == 1', '0', []],
    ['if SEND.zero?', '0', []],
  ] as const)('in Ruby, gives up `%s` if a refusal is %s: %j', async ([check, refusal, verdict]) => {
    const source = `ENTER = "${enter.replace('return 0', `return ${refusal}`)}"
LEAVE = "${leave}"
def exclusively
  id = SecureRandom.uuid
  raise Busy ${check.replace('SEND', `redis.eval(ENTER, keys: ['${key}'], argv: [id])`)}
  begin
    yield
  ensure
    redis.eval(LEAVE, keys: ['${key}'], argv: [id])
  end
end`;
    expect(await verdictOn({ 'a.rb': source })).toEqual(verdict);
  });

  const phpredis = `$redis->eval(ENTER, ['${key}', $id], 1)`;
  test.for([
    ['$reply === 0', phpredis, ['note']],
    ['$reply === 0 || $reply === false', phpredis, []],
    ['$reply === false || $reply === 0', phpredis, []],
    ['$reply == 0', phpredis, []],
    ['$reply !== 1', phpredis, []],
    ['(int) $reply === 0', phpredis, []],
    ['$reply === 0', `(int) ${phpredis}`, []],
    // Predis throws if a script fails.
    ['$reply === 0', `$redis->eval(ENTER, 1, '${key}', $id)`, []],
  ] as const)('in PHP, gives up if %s after %s: %j', async ([refused, send, verdict]) => {
    const source = `<?php
const ENTER = "${enter}";
const LEAVE = "${leave}";
function exclusively($redis, callable $work) {
  $id = bin2hex(random_bytes(16));
  $reply = ${send};
  if (${refused}) throw new Busy();
  try { return $work(); } finally { $redis->eval(LEAVE, ['${key}', $id], 1); }
}`;
    expect(await verdictOn({ 'a.php': source })).toEqual(verdict);
  });
});
