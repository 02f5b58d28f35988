/** The bundler's plugins make the library smaller. Most tests run the source, so these compare the two. */
import { fileURLToPath } from 'node:url';
import fengari from 'fengari';
import { type Plugin, rolldown } from 'rolldown';
import { describe, expect, test } from 'vitest';
import { scripts } from '../src/lua/generated-all.ts';

const load = (file: string) => import(new URL(`../../../scripts/${file}`, import.meta.url).href);
const { shortLua } = (await load('short-lua.mjs')) as { shortLua: Plugin };
const { withHashMembers } = (await load('hash-members.mjs')) as {
  withHashMembers(code: string, source: string): string;
};

/** Without the names of variables. */
function bytecodeOf(body: string): Buffer {
  const { lua, lauxlib, lualib, to_luastring: bytes } = fengari;
  const L = lauxlib.luaL_newstate();
  lualib.luaL_openlibs(L);
  const program = bytes(`return string.dump(assert(load([==[${body}]==])), true)`);
  lauxlib.luaL_loadbuffer(L, program, program.length, bytes('dump'));
  if (lua.lua_pcall(L, 0, 1, 0) !== lua.LUA_OK) throw new Error(lua.lua_tojsstring(L, -1));
  return Buffer.from(lauxlib.luaL_tolstring(L, -1));
}

test('each shortened script has the bytecode and the lines of its source', async () => {
  const input = fileURLToPath(new URL('../dist/lua/generated-all.js', import.meta.url));
  const build = await rolldown({ input, platform: 'node', plugins: [shortLua] });
  const { output } = await build.generate({ format: 'cjs' }).finally(() => build.close());
  const bundled = {} as { scripts: typeof scripts };
  new Function('exports', output[0].code)(bundled);

  for (const name of Object.keys(scripts) as (keyof typeof scripts)[]) {
    const [short, source] = [bundled.scripts[name].body, scripts[name].body];
    expect(short.length, name).toBeLessThan(source.length);
    expect(short.split('\n').length, name).toBe(source.split('\n').length);
    expect(bytecodeOf(short).equals(bytecodeOf(source)), `the bytecode of ${name}`).toBe(true);
  }
});

describe('a private member', () => {
  const SOURCE = 'class A { private a; constructor(private b, readonly c) {} private run() {} }';
  const compiled = (body: string) => withHashMembers(`class A { a; b; c; run() { ${body} } }`, SOURCE);

  test('becomes a # member', () => {
    expect(compiled('this.a = () => this.run(this.b, this.c, { a: 1 })')).toBe(
      'class A { #a; #b; c; #run() { this.#a = () => this.#run(this.#b, this.c, { a: 1 }) } }',
    );
  });

  test('is read by a destructuring', () => {
    expect(compiled('const { a, b: other, c } = this;')).toBe(
      'class A { #a; #b; c; #run() { const a = this.#a, other = this.#b, c = this.c; } }',
    );
  });

  test.each([
    'this.a = other.a',
    'this.a = other?.a',
    'const { a } = other',
    'const { a = 1 } = this',
    '({ a } = this)',
    'return function () { return this.a }',
  ])('stays as it is beside `%s`', (body) => {
    expect(compiled(body)).toBe(`class A { a; #b; c; #run() { ${body} } }`);
  });
});
