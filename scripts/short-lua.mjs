// A bundler plugin that shortens the names in the generated Lua, and removes spaces. The lines stay, so an
// error names the same line as with the source. A test checks that both texts compile to the same bytecode.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import luaparse from 'luaparse';
import { parseSync } from 'rolldown/utils';
import { BUILT_IN, INPUTS } from './lua-names.mjs';
import { edited, nodesOf } from './syntax.mjs';

const MODULES = ['generated.js', 'generated-all.js'];
const LETTERS = [...'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'];
/** Stands for an included text while the includer is parsed. */
const INCLUDE = '--[[]]';

export const shortLua = {
  name: 'short-lua',
  transform: {
    filter: { id: /[\\/]lua[\\/]generated(-all)?\.js$/ },
    handler(code, id) {
      const shared = sharedNames(MODULES.map((file) => readFileSync(join(id, '..', file), 'utf8')).join());
      const templates = nodesOf(parseSync(id, code).program).filter(({ quasis }) => quasis);
      const edits = templates.map((template) => ({ ...template, text: shortTemplate(template, shared) }));
      return edited(code, edits);
    },
  },
};

/** The new names of what one text may take from another. A function gets its initial and a number. */
function sharedNames(code) {
  const functions = [...new Set(code.match(/(?<=local function )\w+/g))];
  const numberOf = (name) => functions.filter((one) => one[0] === name[0]).indexOf(name);
  return [
    ...[...BUILT_IN, ...INPUTS].map((name) => [name, name]),
    ...functions.map((name) => [name, name[0] + numberOf(name)]),
  ];
}

/** An included text uses none of its includer's variables, so each template is shortened on its own. */
function shortTemplate({ quasis, expressions }, shared) {
  const lua = withoutSpaces(withShortNames(quasis.map(({ value }) => value.cooked).join(INCLUDE), shared));
  const includes = expressions.map(({ name }) => `\${${name}}`);
  return `\`${lua.replace(/[\\`]|\$\{/g, '\\$&').replaceAll(INCLUDE, () => includes.shift())}\``;
}

/** Gives each variable a letter of its own: if possible its initial, which compresses best. */
function withShortNames(lua, shared) {
  const names = new Map(shared);
  const nodes = new Set(nodesOf(luaparse.parse(lua, { scope: true, ranges: true }).body));
  const edits = [];
  for (const { type, name, isLocal, range } of nodes) {
    // The name of a field has no `isLocal`.
    if (type !== 'Identifier' || isLocal === undefined) continue;
    if (!names.has(name)) {
      const taken = [...names.values()];
      const letter = [name[0], name[0].toUpperCase(), ...LETTERS].find((one) => !taken.includes(one));
      names.set(name, letter ?? `V${names.size}`);
    }
    edits.push({ start: range[0], end: range[1], text: names.get(name) });
  }
  return edited(lua, edits);
}

const STRING = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"/;
/** A space between two words, in `1 .. 2`, or in `a - -b`. */
const SEPARATOR = /\w (?=\w)|[\d.] (?=[\d.])|- (?=-)/;
const KEPT_OR_SPACE = new RegExp(`(${STRING.source}|${SEPARATOR.source})| `, 'g');

const withoutSpaces = (lua) => lua.replace(KEPT_OR_SPACE, '$1');
