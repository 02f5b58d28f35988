/** A lock whose reply is not awaited admits everyone, which is a finding. */
import { expect, test, vi } from 'vitest';
import { scanFiles, UNLOCK } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

const SET = `redis.set(
    'lock:job', // one for all (it is cheap)
    token,
    { NX: true, PX: ttlOf(() => 9000) ?? 9000 },
  )`;
const js = (acquire: string, helper = ''): Record<string, string> => ({
  'a.ts': `${helper}
export async function job(work, token) {
  ${acquire}
  try { await work(); } finally { await redis.eval(${UNLOCK}, 1, 'lock:job', token); }
}`,
});
const python = (reply: string, awaits: string): Record<string, string> => ({
  'a.py': `async def job(redis, token):
    ok = ${reply}redis.set(
        "lock:job", token, nx=True, px=9000,
    )
    if not ok:
        return
    try:
        await work()
    finally:
        ${awaits}redis.eval(${UNLOCK}, 1, "lock:job", token)
`,
});
const csharp = (check: string): Record<string, string> => ({
  'a.cs': `class A { async Task Job(string token) {
  var ok = redis.StringSetAsync("lock:job", token, TimeSpan.FromSeconds(9), When.NotExists);
  if (${check}) return;
  try { await Work(); } finally { await redis.LockReleaseAsync("lock:job", token); }
} }`,
});
const RETURNS = `function acquireLock(token) { return ${SET}; }`;
const AWAITS = `async function acquireLock(token) { return (await ${SET}) === 'OK'; }`;

test.for([
  js(`const ok = ${SET};\nif (!ok) return;`),
  js(`const ok = ${SET};\nconsole.log(ok);\n\n\nif (ok === null) return;`),
  js(`let ok;\nok = ${SET.replace('.set', '\n.set')};\nif (!ok) return;`),
  js(`const ok = ${SET};\nif (!ok) return;\nawait ok;`),
  js(`const ok = Boolean(${SET});\nif (!ok) return;`),
  js(`if (\n!${SET}\n) return;`),
  js(`const ok = ${SET}.catch(() => null);\nif (!ok) return;`),
  js(`while (!${SET}) await sleep(50);`),
  js(`let ok;\nwhile (!ok) { ok = ${SET};\nawait sleep(50); }`),
  js(`let ok;\ndo { ok = ${SET};\nawait sleep(50); } while (!ok);`),
  js(`const reply = ${SET};\nconst ok = reply;\nif (!ok) return;`),
  js(`const ok = ${SET};\nassert(ok);`),
  js(`const reply = ${SET};\nif (String(reply) !== 'OK') return;`),
  js(`if (!redis.sendCommand(['SET', 'lock:job', token, 'NX', 'PX', '9000'])) return;`),
  js('if (!acquireLock(token)) return;', RETURNS),
  js('if (!acquireLock(token)) return;', AWAITS),
  js('if (!(await acquireLock(token))) return;', `async function acquireLock(token) { return !!${SET}; }`),
  python('', 'await '),
  csharp('ok == null'),
])('a promise that is tested is a finding (%#)', async (files) => {
  const { inventory } = await scanFiles(files);
  expect(inventory).toMatchObject([{ faults: ['two-holders'] }]);
});

test('a promise that is dropped is a finding', async () => {
  const { findings } = await scanFiles({
    'a.js': `export function acquireLock(token) { ${SET}; return token; }
export function releaseLock(token) { return redis.eval(${UNLOCK}, 1, 'lock:job', token); }`,
  });
  expect(findings).toMatchObject([{ fault: 'two-holders' }]);
});

test.for([
  js(`const ok = await ${SET};\nif (!ok) return;`),
  js(`const pending = ${SET};\nif (!(await pending)) return;`),
  js(`let ok = ${SET};\nok = await ok;\nif (!ok) return;`),
  js(`const pending = ${SET};\nconst ok = pending && (await pending);\nif (!ok) return;`),
  js(`let ok;\nwhile (!ok) { ok = ${SET};\nok = await ok; }`),
  js(`const pending = ${SET};\nconst same = pending;\nif (!(await same)) return;`),
  js(`const [ok] = await Promise.all([${SET}]);\nif (!ok) return;`),
  js(`const ok = await ${SET}.then((reply) => reply === 'OK');\nif (!ok) return;`),
  js('if (!(await acquireLock(token))) return;', RETURNS),
  js('if (!(await acquireLock(token))) return;', AWAITS),
  js(
    `const m = redis.multi();\n${SET.replace('redis', 'm')};\nconst [ok] = await m.exec();\nif (!ok) return;`,
  ),
  python('await ', 'await '),
  python('', ''),
  csharp('!(await ok)'),
  csharp('!ok.Result'),
])('a reply that is waited for is none (%#)', async (files) => {
  const { inventory } = await scanFiles(files);
  expect(inventory).toHaveLength(1);
  expect(inventory[0]?.faults).toEqual([]);
});

test('a check for the wrong refusal is found after a call on several lines', async () => {
  const { inventory } = await scanFiles(js(`const ok = await ${SET};\nif (ok === false) return;`));
  expect(inventory).toMatchObject([{ faults: ['two-holders'] }]);
});
