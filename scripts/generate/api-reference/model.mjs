// Collects what each page of the API reference shows, and finds what is not documented.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseSync } from 'rolldown/utils';
import { ENTRIES } from '../../build/entries.mjs';
import { exportsOf } from '../declarations.mjs';
import { FIRST_METHODS, PAGES } from './contents.mjs';
import { parseDocComment } from './doc-comment.mjs';

/** @import { Declaration } from '../declarations.mjs' */
/** @import { DocComment } from './doc-comment.mjs' */

/**
 * @typedef {{ text: string, types: Declaration[] }} Code Some TypeScript, and the types that it names.
 * @typedef {{ name: string, node: object, isMethod: boolean, code: Code, doc: DocComment }} Member
 *   The `code` of a method is its signature, and that of a property its type.
 * @typedef {object} Section
 * @property {Declaration} declaration
 * @property {string} name
 * @property {'class' | 'interface' | 'function' | 'type' | 'constant'} kind
 * @property {{ entry: string, name: string, isType: boolean }[]} exports
 *   Empty for a type that only appears in signatures.
 * @property {DocComment} doc
 * @property {Code | undefined} code Classes and interfaces have `bases` and `members` instead.
 * @property {Code[]} bases
 * @property {Member[]} members
 */

const KINDS = {
  ClassDeclaration: 'class',
  TSInterfaceDeclaration: 'interface',
  TSDeclareFunction: 'function',
  TSTypeAliasDeclaration: 'type',
  VariableDeclaration: 'constant',
};

const SIGNATURE_WIDTH = 80;

const EXPORTS = Object.entries(ENTRIES).flatMap(([path, module]) => {
  const file = fileURLToPath(new URL(`../../../packages/holdfast/dist/${module}.d.ts`, import.meta.url));
  const entry = `holdfast${path.slice(1)}`;
  const types = typeExportsOf(file);
  return [...exportsOf(file)].map(([name, resolve]) => ({
    entry,
    name,
    isType: types.includes(name),
    declaration: resolve(),
  }));
});

/** @type {(file: string) => string[]} The names in `export type { A }` and `export { type B }`. */
function typeExportsOf(file) {
  return parseSync(file, readFileSync(file, 'utf8')).program.body.flatMap(({ exportKind, specifiers = [] }) =>
    specifiers
      .filter((one) => [exportKind, one.exportKind].includes('type'))
      .map(({ exported }) => exported.name),
  );
}

/** @type {(declaration: Declaration, node: object) => Code} */
function codeOf({ reader }, node) {
  const { text, references } = reader.read(node);
  const parameters = ((node.value ?? node).params ?? []).map((parameter) => reader.read(parameter).text);
  return {
    text: text.length > SIGNATURE_WIDTH ? withParametersOnLines(text, parameters) : text,
    types: references.map((resolve) => resolve()).filter(Boolean),
  };
}

function withParametersOnLines(signature, parameters) {
  if (parameters.length === 0) return signature;
  const lines = parameters.map((parameter) => `  ${parameter},\n`).join('');
  return signature
    .replace(`(${parameters.join(', ')})`, () => `(\n${lines})`)
    .replace(/([{;])\n +|\n(?=})/g, '$1 ');
}

/** @type {(declaration: Declaration) => (Code & { base?: Declaration })[]} */
function basesOf(declaration) {
  const [{ node }] = declaration.syntax;
  const { superClass } = node;
  return (superClass ? [{ ...superClass, superClass }] : (node.extends ?? [])).map((clause) => {
    const code = codeOf(declaration, clause);
    return { ...code, base: code.types.find(({ name }) => name === code.text) };
  });
}

/** @type {(declaration: Declaration) => Member[]} */
function ownMembersOf(declaration) {
  const { reader, syntax } = declaration;
  const members = new Map();
  for (const node of syntax[0].node.body?.body ?? []) {
    if (reader.isHidden(node) || node.accessibility === 'protected') continue;
    const key = reader.read(node.key).text;
    const name = node.computed ? `[${key}]` : key;
    const isMethod = node.kind === 'method' || node.kind === 'constructor';
    const type = (node.typeAnnotation ?? node.value?.returnType)?.typeAnnotation ?? node.value;
    const code = codeOf(declaration, isMethod ? node : type);
    const overloaded = isMethod && members.get(name);
    if (overloaded) {
      overloaded.code.text += `\n${code.text}`;
      overloaded.code.types.push(...code.types);
    } else {
      const doc = parseDocComment(reader.commentOf(node));
      members.set(node.static ? `static ${name}` : name, { name, node, isMethod, code, doc });
    }
  }
  return [...members.values()];
}

/** @type {(declaration: Declaration) => string[]} The names of all inherited members. */
function inheritedBy(declaration) {
  return basesOf(declaration).flatMap(({ base, text }) => {
    if (base) return [...ownMembersOf(base).map(({ name }) => name), ...inheritedBy(base)];
    return text === 'Error' ? ['constructor', 'name'] : [];
  });
}

/** An override needs no comment, and is left out without one. A constant, such as an error's code, stays. */
function membersOf(declaration) {
  const inherited = inheritedBy(declaration);
  return ownMembersOf(declaration).filter(
    ({ name, node, doc }) => doc.blocks.length > 0 || !inherited.includes(name) || isConstant(node),
  );
}

const isConstant = (node) => node.value?.type === 'Literal' && node.key.name !== 'name';
const rankOf = ({ name }) =>
  FIRST_METHODS.includes(name) ? FIRST_METHODS.indexOf(name) : FIRST_METHODS.length;

/** @type {(declaration: Declaration, name: string) => Section} */
function sectionOf(declaration, name) {
  const [{ statement, node }] = declaration.syntax;
  const exports = EXPORTS.filter((one) => one.declaration === declaration);
  const members = membersOf(declaration).filter((one) => exports.length > 0 || one.name !== 'constructor');
  const bases = [];
  for (const { base, ...code } of basesOf(declaration)) {
    // A base that neither this entry nor the main one exports is a detail, but its members are public.
    const entries = [exports[0]?.entry, 'holdfast'];
    if (base && !EXPORTS.some((one) => one.declaration === base && entries.includes(one.entry)))
      members.push(...membersOf(base).filter((member) => !members.some((own) => own.name === member.name)));
    else bases.push(code);
  }
  return {
    declaration,
    name,
    kind: KINDS[node.type],
    exports,
    doc: parseDocComment(declaration.reader.commentOf(statement)),
    code: node.body ? undefined : codeOf(declaration, node),
    bases,
    members: members.sort((a, b) => rankOf(a) - rankOf(b)),
  };
}

/** @type {(section: Section) => Declaration[]} */
const typesIn = ({ code, bases, members }) =>
  [code, ...bases, ...members.map((member) => member.code)].flatMap((one) => one?.types ?? []);

/** @type {(section: Section) => string[]} */
function gapsIn({ name, kind, exports, doc, members }) {
  if (exports.length === 0) return [];
  const isBare = (member) => member.doc.blocks.length === 0 && !isConstant(member.node);
  return [
    doc.blocks.length === 0 && `${name} has no doc comment`,
    ['class', 'function'].includes(kind) && doc.examples.length === 0 && `${name} has no @example`,
    ...members.filter(isBare).map((member) => `${name}.${member.name} has no doc comment`),
  ]
    .filter(Boolean)
    .map((gap) => `${exports[0].entry}: ${gap}`);
}

/** @type {() => { pages: (typeof PAGES[number] & { sections: Section[] })[], problems: string[] }} */
export function readReference() {
  const pages = PAGES.map((page) => ({
    ...page,
    sections: Object.entries(page.exports).flatMap(([entry, names]) =>
      names.map((name) => {
        const found = EXPORTS.find((one) => one.entry === entry && one.name === name);
        if (!found) throw new Error(`${entry} does not export ${name}, which is listed for ${page.file}`);
        return sectionOf(found.declaration, name);
      }),
    ),
  }));
  const shown = new Set(pages.flatMap(({ sections }) => sections.map(({ declaration }) => declaration)));
  const problems = EXPORTS.filter(({ declaration }) => !shown.has(declaration)).map(
    ({ entry, name }) =>
      `${entry}: ${name} is on no page; add it to scripts/generate/api-reference/contents.mjs`,
  );
  // A type that is not exported goes to the end of the first page that names it. The loop visits it too.
  for (const { sections } of pages.filter(({ onlyExports }) => !onlyExports))
    for (const section of sections)
      for (const type of typesIn(section)) {
        if (!shown.has(type)) sections.push(sectionOf(type, type.name));
        shown.add(type);
      }
  return { pages, problems: [...problems, ...pages.flatMap(({ sections }) => sections.flatMap(gapsIn))] };
}
