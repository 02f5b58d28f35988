/** A deadline is a timeout if a script compares it with the server's TIME, and then takes the lock over. */
import { describe, expect, test, vi } from 'vitest';
import { scanFiles } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

const SECONDS = "local now = tonumber(redis.call('TIME')[1])";
const MILLISECONDS = `local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)`;
const STORE = "redis.call('HSET', KEYS[1], 'owner', ARGV[1], 'until', now + 30) return 1";
const UNTIL = "tonumber(redis.call('HGET', KEYS[1], 'until'))";
const HELD = "redis.call('EXISTS', KEYS[1]) == 1";
const OWNS = "redis.call('HGET', KEYS[1], 'owner') == ARGV[1]";
const RELEASE = `if ${OWNS} then redis.call('DEL', KEYS[1]) end`;
const TAKES_OVER = `if ${HELD} and ${UNTIL} > now then return 0 end ${STORE}`;
const NEVER_TAKES_OVER = `if ${HELD} then return 0 end ${STORE}`;

/** Each gets its scripts as string literals. */
const CALLERS = {
  js: (take: string, release: string) => `export async function compact(token) {
  if (!(await redis.eval(${take}, 2, 'lock:compact', 'deadlines:compact', token))) return;
  try { await rewrite(); } finally { await redis.eval(${release}, 1, 'lock:compact', token); }
}`,
  py: (take: string, release: string) => `def compact(token):
    if not redis.eval(${take}, 1, "lock:compact", token):
        return
    try:
        rewrite()
    finally:
        redis.eval(${release}, 1, "lock:compact", token)
`,
  rb: (take: string, release: string) => `def compact(token)
  return unless redis.eval(${take}, keys: ['lock:compact'], argv: [token]) == 1
  begin
    Log.rewrite(1)
  ensure
    redis.eval(${release}, keys: ['lock:compact'], argv: [token])
  end
end`,
  php: (take: string, release: string) => `<?php function compactLog($redis, $token) {
  if (!$redis->eval(${take}, ['lock:compact', $token], 1)) return;
  try { rewrite(); } finally { $redis->eval(${release}, ['lock:compact', $token], 1); }
}`,
  go: (take: string, release: string) => `package main
func compact(token string) {
  won, err := rdb.Eval(ctx, ${take}, []string{"lock:compact"}, token).Int()
  if err != nil || won == 0 { return }
  defer rdb.Eval(ctx, ${release}, []string{"lock:compact"}, token)
  rewrite()
}
`,
  java: (take: string, release: string) => `class Log { void compact(String token) {
  if (!jedis.eval(${take}, 1, "lock:compact", token).equals(1L)) return;
  try { rewrite(); } finally { jedis.eval(${release}, 1, "lock:compact", token); }
} }`,
  kt: (take: string, release: string) => `fun compact(token: String) {
  if (jedis.eval(${take}, 1, "lock:compact", token) != 1L) return
  try { rewrite() } finally { jedis.eval(${release}, 1, "lock:compact", token) }
}`,
  cs: (take: string, release: string) => `class Log { void Compact(string token) {
  if ((int)redis.ScriptEvaluate(${take}, new RedisKey[] { "lock:compact" }, new RedisValue[] { token }) != 1) return;
  try { Rewrite(); } finally {
    redis.ScriptEvaluate(${release}, new RedisKey[] { "lock:compact" }, new RedisValue[] { token });
  }
} }`,
};
type Extension = keyof typeof CALLERS;

/** The status, the timeout and the faults of each lock, and the note of one that has a timeout. */
async function review(take: string, release = RELEASE, extension: Extension = 'js'): Promise<string[]> {
  const literal = (script: string): string => `"${script.replace(/\s+/g, ' ')}"`;
  const { inventory } = await scanFiles({
    [`a.${extension}`]: CALLERS[extension](literal(take), literal(release)),
  });
  return inventory
    .filter(({ status }) => status !== 'not-a-lock')
    .map(({ status, timeout, faults, note }) =>
      [status, timeout, ...faults, ...(note && timeout === 'yes' ? [note] : [])].join(' '),
    );
}

const SOUND = ['judged yes'];
const ENDLESS = ['judged no no-expiry'];

test.for(Object.keys(CALLERS) as Extension[])(
  'in .%s, the deadline decides the timeout',
  async (extension) => {
    expect(await review(`${SECONDS} ${TAKES_OVER}`, RELEASE, extension)).toEqual(SOUND);
    expect(await review(`${SECONDS} ${NEVER_TAKES_OVER}`, RELEASE, extension)).toEqual(ENDLESS);
  },
);

describe.each([
  ['seconds', SECONDS],
  ['milliseconds', MILLISECONDS],
  [
    'a formatted time',
    "local t = redis.call('TIME') local now = tonumber(string.format('%d%06d', t[1], t[2]))",
  ],
])('in %s', (_, clock) => {
  test.for([
    ['the time that is left', `if ${HELD} and ${UNTIL} - now > 0 then return 0 end ${STORE}`],
    ['the age', `if ${HELD} and now - ${UNTIL} < 30 then return 0 end ${STORE}`],
    ['a cutoff', `if ${HELD} and ${UNTIL} >= now - 30 then return 0 end ${STORE}`],
    ['a deadline that is 0 if it is missing', `if (${UNTIL} or 0) > now then return 0 end ${STORE}`],
    ['a branch for the takeover', `if not (${HELD}) or ${UNTIL} <= now then ${STORE} end return 0`],
    ['a delete', `if ${HELD} and now > ${UNTIL} then redis.call('DEL', KEYS[1]) end ${NEVER_TAKES_OVER}`],
    [
      'a holder that may enter again',
      `if ${HELD} and ${UNTIL} > now and not (${OWNS}) then return 0 end ${STORE}`,
    ],
    [
      'a check for a missing deadline',
      `if ${HELD} then local ends = ${UNTIL} if not ends or ends > now then return 0 end end ${STORE}`,
    ],
    [
      'HSETNX',
      `if redis.call('HSETNX', KEYS[1], 'owner', ARGV[1]) == 0 and now < ${UNTIL} then return 0 end ${STORE}`,
    ],
    [
      'HMGET',
      `if ${HELD} then
         local fields = redis.call('HMGET', KEYS[1], 'owner', 'until')
         if tonumber(fields[2]) > now then return 0 end
       end ${STORE}`,
    ],
    [
      'JSON',
      `local held = redis.call('GET', KEYS[1])
       if held and cjson.decode(held).ends > now then return 0 end
       redis.call('SET', KEYS[1], cjson.encode({ owner = ARGV[1], ends = now + 30 })) return 1`,
    ],
    [
      'a deadline in another key',
      `if ${HELD} and tonumber(redis.call('GET', KEYS[2])) > now then return 0 end
       redis.call('SET', KEYS[1], ARGV[1]) redis.call('SET', KEYS[2], now + 30) return 1`,
    ],
  ])('a takeover with %s is a timeout', async ([, script]) => {
    expect(await review(`${clock} ${script}`)).toEqual(SOUND);
  });
});

const whenOverdue = (action: string): string =>
  `if ${HELD} then if now > ${UNTIL} then ${action} end return 0 end ${STORE}`;

test.for([
  ['logs an overdue holder', whenOverdue("redis.log(redis.LOG_NOTICE, 'overdue')")],
  ['counts overdue holders', whenOverdue("redis.call('HINCRBY', KEYS[1], 'overdue', 1)")],
  ['marks an overdue holder', whenOverdue("redis.call('HSET', KEYS[1], 'overdue', 1)")],
  [
    'marks an overdue holder, and says so',
    whenOverdue("redis.call('HSET', KEYS[1], 'overdue', now) return 2"),
  ],
  ['writes the lock again, but refuses', whenOverdue(STORE.replace('return 1', ''))],
  ['removes another field', whenOverdue("redis.call('HDEL', KEYS[1], 'waiter')")],
  ['writes another key', whenOverdue("redis.call('SET', KEYS[2], now)")],
  [
    'warns before it checks again',
    `if ${HELD} and now > ${UNTIL} then redis.log(redis.LOG_NOTICE, 'overdue') end ${NEVER_TAKES_OVER}`,
  ],
  ['takes over only before the deadline', `if ${HELD} and ${UNTIL} < now then return 0 end ${STORE}`],
  ['refuses a late request', `if now > tonumber(ARGV[2]) then return 0 end ${NEVER_TAKES_OVER}`],
  ['refuses an early request', `if now < tonumber(ARGV[2]) then return 0 end ${NEVER_TAKES_OVER}`],
  [
    'lets a forced call take over',
    `if ${HELD} and not (ARGV[2] == 'force' and ${UNTIL} < now) then return 0 end ${STORE}`,
  ],
  [
    'lets only the holder renew',
    `if ${HELD} then if ${OWNS} and now > ${UNTIL} then ${STORE} end return 0 end ${STORE}`,
  ],
])('a script that only %s has no timeout', async ([, script]) => {
  expect(await review(`${SECONDS} ${script}`)).toEqual(ENDLESS);
});

test('a release that looks at the time is no timeout', async () => {
  const release = `${SECONDS} if now > ${UNTIL} then redis.log(redis.LOG_NOTICE, 'slow') end ${RELEASE}`;
  expect(await review(`${SECONDS} ${NEVER_TAKES_OVER}`, release)).toEqual(ENDLESS);
});

test('a release that deletes an overdue lock is no timeout, since a crashed holder never runs it', async () => {
  const take = `${SECONDS} ${NEVER_TAKES_OVER}`;
  const release = `${SECONDS} if now > ${UNTIL} then redis.call('DEL', KEYS[1]) return 0 end ${RELEASE}`;
  expect(await review(take, release)).toEqual(ENDLESS);
  const { findings } = await scanFiles({
    'a.js': `export const lock = (token) => redis.eval("${take}", 1, 'lock:compact', token);
export const unlock = (token) => redis.eval("${release}", 1, 'lock:compact', token);`,
  });
  expect(findings.map(({ fault }) => fault)).toEqual(['no-expiry']);
});

test.for([
  [
    'removes overdue holders',
    `for i, ends in ipairs(redis.call('HVALS', KEYS[1])) do
       if tonumber(ends) < now then redis.call('HDEL', KEYS[1], i) end
     end`,
    SOUND,
  ],
  [
    'pauses between holders',
    "if now < tonumber(redis.call('GET', KEYS[2])) then return 0 end redis.call('SET', KEYS[2], now + 1)",
    ['judged no semaphore-leak'],
  ],
] as const)('the timeout of a semaphore that %s', async ([, first, expected]) => {
  const take = `${SECONDS} ${first} if redis.call('HLEN', KEYS[1]) >= 3 then return 0 end
    redis.call('HSET', KEYS[1], ARGV[1], now + 30) return 1`;
  expect(await review(take, "redis.call('HDEL', KEYS[1], ARGV[1])")).toEqual(expected);
});

test('a rate limit that waits for a stored time is not judged as a lock', async () => {
  const script = `${SECONDS} if tonumber(redis.call('GET', KEYS[1]) or 0) > now then return 0 end redis.call('SET', KEYS[1], now + 1) return 1`;
  const { findings, inventory } = await scanFiles({
    'a.js': `export const acquire = (host) => redis.eval("${script}", 1, 'crawl:' + host);`,
  });
  expect(findings).toEqual([]);
  expect(inventory).toMatchObject([{ status: 'not-understood' }]);
});

test('a lock with a deadline can change hands, so its release has to check the owner', async () => {
  expect(await review(`${SECONDS} ${TAKES_OVER}`, "redis.call('DEL', KEYS[1])")).toEqual([
    'judged yes blind-delete',
  ]);
});

test("the same script with the caller's time depends on the client's clock", async () => {
  const text = CALLERS.js(`"local now = ARGV[2] ${TAKES_OVER}"`, `"${RELEASE}"`);
  const { findings } = await scanFiles({ 'a.js': text.replace('token)))', 'token, Date.now())))') });
  expect(findings.map(({ fault }) => fault)).toEqual(['client-clock']);
});

test.for([
  ['logs an overdue holder', whenOverdue("redis.log(redis.LOG_NOTICE, 'overdue')")],
  ['refuses a late request', `if now > tonumber(ARGV[2]) then return 0 end ${NEVER_TAKES_OVER}`],
])('a script without a caller that only %s has no timeout', async ([, script]) => {
  const { inventory } = await scanFiles({ 'take.lua': `${SECONDS}\n${script}` });
  expect(inventory).toMatchObject([{ status: 'not-understood', timeout: 'no' }]);
});

test.for([
  ['heartbeat', ['no-expiry']],
  ['finish', ['no-expiry']],
  ['reap', []],
] as const)('an overdue lock that only `%s` deletes has the faults %j', async ([name, faults]) => {
  const check = `${SECONDS} if now > ${UNTIL} then redis.call('DEL', KEYS[1]) return 0 end return 1`;
  const { findings } = await scanFiles({
    'a.js': `${CALLERS.js(`"${SECONDS} ${NEVER_TAKES_OVER}"`, `"${RELEASE}"`)}
export const ${name} = () => redis.eval("${check}", 1, 'lock:compact');`,
  });
  expect(findings.map(({ fault }) => fault)).toEqual(faults);
});

test('a release that waits for a minimum time still has to check the owner', async () => {
  const take = "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 30000) then return 1 end return 0";
  const release = `${SECONDS} if now > tonumber(ARGV[2]) then redis.call('DEL', KEYS[1]) end`;
  expect(await review(take, release)).toEqual(['judged yes blind-delete']);
});

test('a counter leaks although its hash also has the time of the next call', async () => {
  const take = `${SECONDS} if now < ${UNTIL} then return 0 end redis.call('HSET', KEYS[1], 'until', now + 1)
    if tonumber(redis.call('HGET', KEYS[1], 'active')) >= 3 then return 0 end
    redis.call('HINCRBY', KEYS[1], 'active', 1) return 1`;
  expect(await review(take, "redis.call('HINCRBY', KEYS[1], 'active', -1)")).toEqual([
    'judged no semaphore-leak',
  ]);
});

test('a pause between holders is no timeout of a lock that has a state', async () => {
  const take = `${SECONDS} if redis.call('HGET', KEYS[1], 'state') == 'busy' then return 0 end
    if (${UNTIL} or 0) > now then return 0 end redis.call('HSET', KEYS[1], 'state', 'busy') return 1`;
  const release = `${SECONDS} redis.call('HSET', KEYS[1], 'state', 'idle', 'until', now + 5)`;
  expect((await review(take, release)).join()).not.toContain('yes');
});

test('a holder that is let in before the deadline is checked is not refused', async () => {
  const take = `${SECONDS} if ${OWNS} then return 1 end if (${UNTIL} or 0) > now then return 0 end ${STORE}`;
  expect(await review(take)).toEqual([expect.stringMatching(/^judged yes/)]);
});

test.for([
  ['refuses its own holder', OWNS],
  ['pauses between holders', "redis.call('HGET', KEYS[1], 'owner')"],
  ['pauses between holders, with HEXISTS,', "redis.call('HEXISTS', KEYS[1], 'owner') == 1"],
])('a script that %s and also waits for a stored time is a possible lock', async ([, check]) => {
  const take = `${SECONDS} if ${check} or (${UNTIL} or 0) > now then return 0 end ${STORE}`;
  expect(await review(take)).toEqual(['not-understood no']);
});
