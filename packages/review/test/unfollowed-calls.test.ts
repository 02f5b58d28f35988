/** A call that was not followed may throw, so no `certain` finding depends on its return. */
import { expect, test } from 'vitest';
import { type Files, scanFiles, UNLOCK, verdictOn } from './project.ts';

const TAKE = "await redis.set('lock:kiln', token, 'PX', 900, 'NX')";
const RELEASE = `await redis.eval(${UNLOCK}, 1, 'lock:kiln', token)`;

const js = (check: string, helpers = '', release = RELEASE): Files => ({
  'a.ts': `${helpers}
export async function fire(redis, token, req, res) {
  const ok = ${TAKE};
  ${check}
  try { await heat(req); } finally { ${release}; }
}`,
});
const python = (check: string): Files => ({
  'a.py': `def fire(self, redis, token):
    ok = redis.set("lock:kiln", token, nx=True, ex=9)
    ${check}
    try:
        heat()
    finally:
        redis.eval(${UNLOCK}, 1, "lock:kiln", token)
`,
});
const ruby = (check: string): Files => ({
  'a.rb': `def fire(token)
  ok = redis.set("lock:kiln", token, nx: true, ex: 9)
  ${check}
  heat(1)
  redis.eval(${UNLOCK}, keys: ["lock:kiln"], argv: [token])
end`,
});
const php = (check: string): Files => ({
  'a.php': `<?php
function fire($redis, $token) {
  $ok = $redis->set('lock:kiln', $token, ['nx', 'ex' => 9]);
  ${check}
  try { heat(); } finally { $redis->eval(${UNLOCK}, ['lock:kiln', $token], 1); }
}`,
});
const java = (check: string, others = ''): Files => ({
  'A.java': `${others}
class A { Refusals refusals; void fire(String token) {
  String reply = jedis.set("lock:kiln", token, SetParams.setParams().nx().px(900));
  ${check}
  try { heat(); } finally { jedis.eval(${UNLOCK}, List.of("lock:kiln"), List.of(token)); }
} }`,
});
const kotlin = (check: string): Files => ({
  'A.kt': `fun fire(token: String) {
  val ok = redis.opsForValue().setIfAbsent("lock:kiln", token, Duration.ofSeconds(9))
  ${check}
  try { heat() } finally { redis.execute(DefaultRedisScript(${UNLOCK}), listOf("lock:kiln"), token) }
}`,
});
const csharp = (check: string): Files => ({
  'A.cs': `class A { async Task Fire(string token) {
  var ok = await redis.LockTakeAsync("lock:kiln", token, TimeSpan.FromSeconds(9));
  ${check}
  try { await Heat(); } finally { await redis.LockReleaseAsync("lock:kiln", token); }
} }`,
});
const go = (check: string): Files => ({
  'a.go': `package a
func Fire(ctx context.Context, token string) {
	ok, err := rdb.SetNX(ctx, "lock:kiln", token, time.Minute).Result()
	if err != nil {
		return
	}
	${check}
	defer rdb.Eval(ctx, ${UNLOCK}, []string{"lock:kiln"}, token)
	heat()
}`,
});

type Example = readonly [(check: string, others?: string) => Files, string, string?];

test.for<Example>([
  [js, "if (!ok) redirect('/busy');"],
  [js, "if (!ok) error(409, 'busy');"],
  [js, "if (ok !== 'OK') this.error('busy');"],
  [js, "if (ok === null) { console.warn('busy'); await job.postpone(); }"],
  [js, 'if (!ok) { res.status(409); giveUp(); }'],
  [js, "ok || fail('busy');"],
  [js, "if (!ok) logger.throwError('busy');"],
  [js, 'if (ok === 0) return; if (!ok) fail();'],
  [js, 'failIf(!ok);'],
  [js, 'expectLock({ held: ok });'],
  [js, 'Result.fromNullable(ok).orFail();'],
  [js, 'if (!ok) busy();', "function busy() { errors.conflict('busy'); }"],
  [js, 'if (!ok) busy(req);', 'function busy(req) { if (req.isStrict) throw new Busy(); }'],
  [python, 'if not ok: self.retry(countdown=5)'],
  [python, 'if not ok: parser.error("busy")'],
  [python, 'if ok is None: frappe.throw(_("busy"))'],
  [ruby, 'halt 409 unless ok'],
  [ruby, 'conflict! unless ok'],
  [ruby, 'too_busy unless ok'],
  [php, "if (!$ok) wp_send_json_error('busy');"],
  [php, "if (!$ok) { $this->fail('busy'); }"],
  [java, 'if (reply == null) Errors.conflict("busy");'],
  [java, 'if (!"OK".equals(reply)) refusals.busy();', 'interface Refusals { void busy(); }'],
  [java, 'Optional.ofNullable(reply).orElseThrow();'],
  [csharp, 'if (!ok) ThrowHelper.Busy();'],
  [csharp, 'Guard.Against.Busy(!ok);'],
  [go, 'if !ok { cli.Die("busy") }'],
])('a refusal that may throw is a doubt (%#)', async ([project, check, others]) => {
  expect(await verdictOn(project(check, others)), check).toEqual(['note']);
});

test.for<Example>([
  [js, 'if (!ok) busy();', 'function busy() { throw new Busy(); }'],
  [js, "assert(ok, 'busy');"],
  [js, 'if (!ok) return fail();'],
  [python, 'assert ok, "busy"'],
  [php, 'if (!$ok) die;'],
  [kotlin, 'if (ok != true) error("busy")'],
  [kotlin, 'require(ok == true)'],
])('a refusal that is known to leave is no finding (%#)', async ([project, check, others]) => {
  const verdict = await verdictOn(project(check, others));
  expect(
    verdict.filter((one) => one !== 'note'),
    check,
  ).toEqual([]);
});

test.for<Example>([
  [js, "if (!ok) res.status(409).json({ error: translate('busy') });"],
  [js, 'if (!ok) res.sendStatus(409);'],
  [python, 'if not ok: self.send_error(409)'],
  [ruby, 'head :conflict unless ok'],
  [java, 'if (reply == null) response.sendError(409);'],
  [go, 'if !ok { http.Error(w, "busy", 409) }'],
])('a refusal that only sends a response is a likely finding (%#)', async ([project, check]) => {
  expect(await verdictOn(project(check)), check).toEqual(['two-holders likely']);
});

test.for<Example>([
  [js, ''],
  [js, "if (!ok) console.error('busy');"],
  [js, 'if (!ok) console.error(describe(req));'],
  [js, "if (!ok) this.logger.warn('busy'); prepare(req);"],
  [js, "if (!ok) new Error('busy');"],
  [js, 'if (!ok) busy();', "function busy() { console.log('busy'); }"],
  [js, "if (!req.user) fail('anonymous');"],
  [js, 'if (ok === 0) fail();'],
  [python, 'if not ok: print("busy")'],
  [ruby, 'puts "busy" unless ok'],
  [java, 'if (reply == null) System.err.println("busy");'],
  [csharp, 'if (!ok) Console.WriteLine("busy");'],
  [go, 'if !ok { fmt.Println("busy") }'],
])('a refusal that is known to go on is a finding (%#)', async ([project, check, others]) => {
  expect(await verdictOn(project(check, others)), check).toEqual([expect.stringMatching(/^two-holders/)]);
});

test('the doubt names the call', async () => {
  const { inventory } = await scanFiles(js("if (!ok) redirect('/busy');"));
  expect(inventory[0]?.note).toContain('redirect() on line 4');
});

test.for(['fail();', 'return;'])(
  'a caller may read the key to see who has won, and then %s',
  async (exit) => {
    const verdict = await verdictOn({
      'a.js': `export async function fire(redis, token) {
  ${TAKE};
  if ((await redis.get('lock:kiln')) !== token) ${exit}
  try { await heat(); } finally { ${RELEASE}; }
}`,
    });
    expect(verdict).toEqual([]);
  },
);

test.for([
  ['conflict();', 'note'],
  ["console.warn('busy');", 'fails-open likely'],
])('the handler of a refusal that is an exception may call %s', async ([handler, verdict]) => {
  const text = `export async function fire() {
  let lock;
  try { lock = await redlock.acquire(['kiln'], 900); } catch (error) { ${handler} }
  try { await heat(); } finally { await lock.release(); }
}`;
  expect(await verdictOn({ 'a.js': text })).toEqual([verdict]);
});

test("a semaphore's refusal may throw after its rollback", async () => {
  const text = `export async function fire(ctx) {
  if ((await redis.incr('semaphore:kiln')) > 5) { await redis.decr('semaphore:kiln'); ctx.throw(429); }
  try { await heat(); } finally {
    await redis.decr('semaphore:kiln');
  }
}`;
  expect(await verdictOn({ 'a.js': text })).toEqual(['semaphore-leak certain']);
});

test('an acquire function may throw through a call', async () => {
  const verdict = await verdictOn({
    'a.js': `export async function acquireLock(token) { if (!(${TAKE})) error(409); return true; }
export const releaseLock = async (token) => ${RELEASE};`,
  });
  expect(verdict).toEqual([]);
});

test('a release after such a call is not taken for that of a refused caller', async () => {
  expect(await verdictOn(js('if (!ok) fail();', '', "await redis.del('lock:kiln')"))).toEqual([
    'blind-delete certain',
    'note',
  ]);
});

test.for([
  "try { if (!ok) fail();\n await heat(); } finally {\n await redis.del('lock:kiln'); }",
  "if (ok) await heat();\n else skip();\n await redis.del('lock:kiln');",
])('a release that a refused caller reaches is still found (%#)', async (rest) => {
  const verdict = await verdictOn({
    'a.js': `export async function fire(redis, token) {\n const ok = ${TAKE};\n ${rest} }`,
  });
  expect(verdict).toContain('releases-others-lock likely');
});

test.for([
  ['blind-renew', "await redis.pexpire('lock:kiln', 900)"],
  ['blind-delete', "await redis.del('lock:kiln')"],
])('%s is not certain if a call gets the owner first', async ([fault, command]) => {
  const files = (check: string) =>
    js(`if (!ok) return;\n await warm();\n ${check}\n ${command};`, '', RELEASE);
  expect(await verdictOn(files(''))).toEqual([`${fault} certain`]);
  expect(await verdictOn(files("mustMatch(await redis.get('lock:kiln'), token);"))).toEqual([
    `${fault} likely`,
  ]);
});

test.for([
  [js("if (!ok) console.warn('busy');"), /^Nothing stops/],
  [js('if (ok === 0) return;'), /compared with a value/],
  [{ 'a.ts': String(js('')['a.ts']).replace('const ok = ', '') }, /reply is dropped/],
  [{ 'a.ts': String(js('if (!ok) return;')['a.ts']).replace('await ', '') }, /not awaited/],
] as const)('two-holders gives the reason that applies (%#)', async ([files, reason]) => {
  const { findings } = await scanFiles(files);
  expect(findings.map(({ why }) => why)).toEqual([expect.stringMatching(reason)]);
  expect(findings[0]?.why).not.toContain(', or ');
});
