/** A flag without NX and without an expiry is a possible lock, but a preference or a cache is not. */
import { expect, test, vi } from 'vitest';
import { doubtsOf } from '../src/report/doubts.ts';
import { summary } from '../src/report/summary.ts';
import { terminal } from '../src/report/terminal.ts';
import { scanFiles, UNLOCK } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

const ENDLESS = {
  status: 'not-understood',
  timeout: 'no',
  kind: 'lock',
  reason: expect.stringMatching(/no timeout.*crash/),
};
const KEY = ["exists('backup:' + id)", "set('backup:' + id, 1)", "del('backup:' + id)"] as const;
type Commands = readonly [check: string, write: string, remove: string];

const inline = ([check, write, remove]: Commands, work = 'await copyFiles();'): string => `
export async function order(id) {
  if (await redis.${check}) return;
  await redis.${write};
}
export async function handle(id) {
  ${work}
  await redis.${remove};
}`;
const inHelpers = ([check, write, remove]: Commands): Record<string, string> => ({
  'state.js': `export const peek = () => redis.${check};
export const raise = () => redis.${write};
export const lower = () => redis.${remove};`,
  'job.js': `import { peek, raise, lower } from './state.js';
export async function backUp() {
  if (await peek()) return;
  await raise();
  try { await copyFiles(); } finally { await lower(); }
}`,
});

async function listed(files: Record<string, string>) {
  const { findings, inventory } = await scanFiles(files);
  expect(findings).toEqual([]);
  return inventory.filter(({ status }) => status !== 'not-a-lock');
}

test.for<Commands>([
  KEY,
  ["get('backup')", "set('backup', Date.now())", "unlink('backup')"],
  ["hget('site', 'backup')", "hset('site', 'backup', 'yes')", "hdel('site', 'backup')"],
  ["hExists('backups', id)", "hSet('backups', id, 1)", "hDel('backups', id)"],
  ["sIsMember('running', id)", "sAdd('running', id)", "sRem('running', id)"],
])('%s, %s and %s are a possible lock without a timeout', async (commands) => {
  expect(await listed({ 'a.js': inline(commands) })).toMatchObject([{ ...ENDLESS, line: 4 }]);
  expect(await listed({ 'a.js': Object.values(inHelpers(commands)).join('\n') })).toMatchObject([ENDLESS]);
});

test('a member of any other set is a flag only if a `finally` removes it', async () => {
  const commands = ["sismember('sites', id)", "sadd('sites', id)", "srem('sites', id)"] as const;
  expect(await listed({ 'a.js': Object.values(inHelpers(commands)).join('\n') })).toMatchObject([ENDLESS]);
  expect(await listed({ 'a.js': inline(commands) })).not.toMatchObject([ENDLESS]);
});

test('a flag that is named like work in progress is listed even if its callers are not found', async () => {
  const files = inHelpers(["get('backup:running')", "set('backup:running', 1)", "del('backup:running')"]);
  expect(await listed(files)).toMatchObject([ENDLESS]);
});

test.for([
  [
    'a.py',
    `import redis
r = redis.Redis()
def order(site):
    if not r.get(f"backup:{site}"):
        r.set(f"backup:{site}", "1")
def handle(site):
    copy_files(site)
    r.delete(f"backup:{site}")
`,
  ],
  [
    'a.rb',
    `class Backup
  def taken
    $redis.exists?("backup")
  end
  def order
    return if taken
    $redis.set("backup", true)
  end
  def handle
    copy_files
    $redis.del("backup")
  end
end`,
  ],
  [
    'a.go',
    `package a
func Order(ctx context.Context) {
  if rdb.Exists(ctx, "backup").Val() == 1 { return }
  rdb.Set(ctx, "backup", "1", 0)
}
func Handle(ctx context.Context) {
  defer rdb.Del(ctx, "backup")
  copyFiles()
}
`,
  ],
  [
    'A.java',
    `class A {
  void order(String id) {
    if (redisTemplate.opsForHash().hasKey("backups", id)) return;
    redisTemplate.opsForHash().put("backups", id, "1");
  }
  void handle(String id) {
    copyFiles(id);
    redisTemplate.opsForHash().delete("backups", id);
  }
}`,
  ],
  [
    'a.php',
    `<?php
function order() {
  if (Redis::get('backup')) return;
  Redis::set('backup', time());
}
function handle() {
  copyFiles();
  Redis::del('backup');
}`,
  ],
] as const)('a flag in %s is listed', async ([file, text]) => {
  expect(await listed({ [file]: text })).toMatchObject([ENDLESS]);
});

const [CHECK, WRITE, REMOVE] = KEY;
test.for([
  ['a flag with an expiry', inline([CHECK, "set('backup:' + id, 1, 'EX', 60)", REMOVE])],
  ['a flag that gets an expiry later', inline([CHECK, `${WRITE}; redis.expire('backup:' + id, 60)`, REMOVE])],
  [
    'a flag whose wrapper adds an expiry',
    `${inline(KEY).replaceAll('redis.', 'redisService.')}
class RedisService { set(key, value, ttl = 60) { return this.client.set(key, value, 'EX', ttl); } }`,
  ],
  ['a flag that is never deleted', inline([CHECK, WRITE, "del('other')"])],
  ['a flag that is never checked', inline(["get('other')", WRITE, REMOVE])],
  ['a preference that is deleted without any work', inline(KEY, "logger.info('off');")],
  ['a cache', inline(["get('backup:' + id)", "set('backup:' + id, await load(id))", REMOVE])],
  [
    'a field beside the checked one',
    inline(["hget('site', 'a')", "hset('site', 'b', 1)", "hdel('site', 'b')"]),
  ],
  [
    'a field of a record that is deleted as a whole',
    inline(["hget('site', 'a')", "hset('site', 'a', 1)", "del('site')"]),
  ],
  ['a map in the process', `const redis = new Map(); ${inline(KEY)}`],
] as const)('%s is not listed', async ([, text]) => {
  expect(await listed({ 'a.js': text })).toEqual([]);
});

test('a flag without a timeout comes before all other doubts', async () => {
  const done = await scanFiles({
    'a.js':
      "export async function acquireLock(id) { if (await db.increment('locks', id) > 1) throw new Busy(); }",
    'b.js': "export const tryLock = () => redis.set('lock:b', uuid(), 'PX', 9000, 'NX');",
    'z.js': inline(KEY),
  });
  expect(doubtsOf(done).map(({ file }) => file.slice(-4))).toEqual(['z.js', 'b.js', 'a.js']);
  expect(terminal(done, 400)).toMatch(/^\S*Possible locks without a timeout.*\n.*z\.js:4.*timeout: no/);
});

test('a comment silences a flag', async () => {
  const text = inline([CHECK, `${WRITE} // holdfast-ignore possible-lock: cleared at startup`, REMOVE]);
  expect(doubtsOf(await scanFiles({ 'a.js': text }))).toEqual([]);
});

const MEMBER = ["sismember('sites', id)", "sadd('sites', id)", "srem('sites', id)"] as const;

test.for<Commands>([
  MEMBER,
  ["smembers('sites').includes(id)", "sadd('sites', id)", "srem('sites', id)"],
  ["hget('site', 'backup')", "hset('site', { by: id, backup: 1 })", "hdel('site', 'backup')"],
  ["hget('backup', 'state')", "hset('backup', 'state', 'active')", "del('backup')"],
])('%s, %s and %s around the work are a possible lock without a timeout', async ([check, write, remove]) => {
  const text = `export async function backUp(id) {
  if (await redis.${check}) return;
  await redis.${write};
  await copyFiles();
  await redis.${remove};
}`;
  expect(await listed({ 'a.js': text })).toMatchObject([ENDLESS]);
});

test.for([
  [KEY, '} else'],
  [KEY, 'return; }'],
  [MEMBER, '} else'],
  [MEMBER, 'return; }'],
] as const)('a toggle is not a flag: %j', async ([[check, write, remove], otherwise]) => {
  const text = `export async function toggle(id) {
  if (!(await redis.${check})) {
    await redis.${write};
    await reply('on');
  ${otherwise} await redis.${remove};
}`;
  expect(await listed({ 'a.js': text })).not.toMatchObject([ENDLESS]);
});

const scoped = (owner: string, write: string, cleanup = 'finally'): Record<string, string> => ({
  'a.py': `class ${owner}:
    def guard(self, name, work):
        self.redis.${write}
        try:
            work()
        ${cleanup}:
            self.redis.delete(name)
`,
});

test.for(['set(name, 1)', 'set(name, self.token)'])(
  'a lock class that sends %s and deletes the key in a `finally` is listed without a check',
  async (write) => {
    expect(await listed(scoped('TaskLock', write))).toMatchObject([{ ...ENDLESS, line: 3 }]);
  },
);

test.for([
  ['it has an expiry', scoped('TaskLock', 'set(name, 1, ex=60)')],
  ['it holds data', scoped('TaskLock', 'set(name, render(page))')],
  ['it is deleted only after an error', scoped('TaskLock', 'set(name, 1)', 'except Exception')],
  ['its class is not a lock', scoped('Preview', 'set(name, 1)')],
] as const)('a key without a check is not a flag if %s', async ([, files]) => {
  expect(await listed(files)).not.toMatchObject([ENDLESS]);
});

test('without any lock, the summary says what it can miss instead of "No bugs found"', async () => {
  expect(summary(await scanFiles({ 'a.js': "await redis.sadd('players', id);" }))).toEqual([
    '0 locks reviewed. No locks found in 1 file (1 line). The reviewer can miss a lock that is a flag without NX.',
  ]);
});

test('the summary does not deny a lock in a test', async () => {
  const lock = `export async function withLock(token) {
  if (!(await redis.set('lock:a', token, 'PX', 9000, 'NX'))) return;
  try { await work(); } finally { await redis.eval(${UNLOCK}, 1, 'lock:a', token); }
}`;
  expect(summary(await scanFiles({ 'a.js': lock }))[0]).toContain('No bugs found');
  expect(summary(await scanFiles({ 'a.test.js': lock }))[0]).toContain('No locks found outside tests');
});
