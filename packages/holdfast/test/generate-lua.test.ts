/** What scripts/generate-lua.mjs makes of includes, and which mistakes in the Lua it rejects. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

const GENERATOR = fileURLToPath(new URL('../../../scripts/generate-lua.mjs', import.meta.url));
const HEADER = '-- KEYS[1] key\n-- Returns something\n';
const GOOD = {
  'parts/inner': 'local function inner(key) return redis.call("pexpire", key, DAY_MS) end',
  'parts/outer': '--! inner\nlocal function outer(key) return inner(key) end',
  main: '--! outer\nreturn outer(KEYS[1])',
};

/** Runs the generator on these files, and resolves with the module that it writes for them. */
async function generate(changed: Readonly<Record<string, string>>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-lua-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const subfolder of ['parts', 'admin']) mkdirSync(join(folder, subfolder));
  for (const file of ['parts/constants.lua', 'parts/redis-6.lua'])
    copyFileSync(new URL(`../src/lua/${file}`, import.meta.url), join(folder, file));
  for (const [name, text] of Object.entries({ ...GOOD, ...changed }))
    writeFileSync(join(folder, `${name}.lua`), `${name.startsWith('parts/') ? '' : HEADER}${text}\n`);
  await promisify(execFile)(process.execPath, [GENERATOR, folder]);
  return readFileSync(join(folder, 'generated.ts'), 'utf8');
}

test('a part is written once, and included again only where it is out of scope', async () => {
  const module = await generate({
    main: '--! inner\n--! outer\nreturn outer(inner(KEYS[1]))',
    other: 'if KEYS[1] then\n  --! inner\n  inner(1)\nend\n--! outer\nreturn outer(2)',
  });
  expect(module.match(/local function inner\(key\).*86400000/g)).toHaveLength(1);
  const bodies = [...module.matchAll(/new Script\(`(.*)`/g)].map(([, body]) => body?.match(/\w+Part/g));
  expect(bodies).toEqual([
    ['innerPart', 'outerPart'],
    ['innerPart', 'innerPart', 'outerPart'],
  ]);
});

const inner = (body: string) => ({ 'parts/inner': `local function inner(key)\n${body}\nend` });
const withLimit = { main: 'local limit = 1\n--! outer\nreturn outer(KEYS[1])' };

test.each([
  ['an undefined global', { main: 'return KEYS[1] .. limit' }, 'main.lua:3: limit is not defined'],
  ['an undefined constant', inner('return WEEK_MS'), 'inner.lua:2: WEEK_MS is not defined'],
  ['an assignment to a global', { main: 'key = KEYS[1]' }, 'main.lua:3: assigns to the global key'],
  ['a global function', { main: 'function f() return KEYS[1] end' }, 'assigns to the global f'],
  ['KEYS in a part', inner('return #KEYS'), 'inner.lua:2: a part may not use KEYS'],
  [
    'ARGV in a part that nobody includes',
    { 'parts/idle': 'local function f() return ARGV[1] end' },
    'use ARGV',
  ],
  [
    "a part that reads its includer's variable",
    { ...inner('return limit'), ...withLimit },
    'limit is not defined',
  ],
  ["a part that sets its includer's variable", { ...inner('limit = 2'), ...withLimit }, 'the global limit'],
  ['a part with state', { 'parts/inner': 'local count = 0' }, 'a part may only define local functions'],
  [
    "a part that relies on its includer's includes",
    { 'parts/outer': 'local function outer() return inner() end', main: `--! inner\n${GOOD.main}` },
    'outer.lua:1: inner is not defined',
  ],
  [
    'a variable that a part would take for the function of another',
    { main: '--! inner\nlocal inner = inner(1)\n--! outer\nreturn outer(KEYS[1])' },
    'main.lua:4: inner hides a name',
  ],
  [
    'two parts that define the same function',
    { 'parts/twin': 'local function inner() end', main: `--! twin\n${GOOD.main}` },
    'two of its includes define inner',
  ],
  [
    'a call outside the block of its include',
    { main: 'do\n  --! outer\nend\nreturn outer(KEYS[1])' },
    'outer is not defined',
  ],
  [
    'an unused include',
    { main: '--! outer\nreturn KEYS[1]' },
    'includes parts/outer.lua, but does not use it',
  ],
  ['an argument that the header lacks', { main: 'return KEYS[1] .. ARGV[10]' }, 'body uses 10'],
])('it rejects %s', async (_, files, message) => {
  await expect(generate(files)).rejects.toThrow(message);
});
