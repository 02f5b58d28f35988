// Reads the compiler's .d.ts files, and resolves names across them. TypeScript 7 has no stable API for this.
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseSync } from 'rolldown/utils';

/**
 * @typedef {object} Declaration
 * @property {string} name
 * @property {{ statement: object, node: object }[]} syntax One entry per overload or merged declaration.
 * @property {Reader} reader
 */

/**
 * @typedef {object} Reader Answers questions about the syntax nodes of one file.
 * @property {(node: object) => boolean} isHidden Whether it is private, or marked as internal.
 * @property {(node: object) => string | undefined} commentOf Its doc comment, without the delimiters.
 * @property {(node: object) => { text: string, references: (() => Declaration | undefined)[] }} read
 *   Its text, without comments and hidden members, and the types that it names.
 */

/**
 * @typedef {Map<string, () => Declaration | undefined>} Scope
 *   Lazy, because imports can be cyclic. A name from another package resolves to `undefined`.
 */

/** @type {Map<string, Scope>} */
const cache = new Map();

/** @type {(file: string) => Scope} */
export function exportsOf(file) {
  if (!cache.has(file)) cache.set(file, readExports(file));
  return cache.get(file);
}

const nameOf = (identifier) => identifier.name ?? identifier.value;

/** @type {(file: string) => Scope} */
function readExports(file) {
  const source = readFileSync(file, 'utf8');
  const { program, comments, errors } = parseSync(file, source);
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`);
  const locals = new Map();
  const exports = new Map();

  const load = ({ value: path }) =>
    path.startsWith('.') ? exportsOf(resolve(dirname(file), path.replace(/\.[jt]s$/, '.d.ts'))) : new Map();
  const lookup = (name, from) => () => (from ? load(from) : locals).get(name)?.();
  const internal = new Set(
    comments
      .filter(({ value }) => value.includes('@internal'))
      .map(({ end }) => end + source.slice(end).search(/\S/)),
  );
  const isHidden = (node) =>
    internal.has(node.start) || node.accessibility === 'private' || node.key?.type === 'PrivateIdentifier';

  const commentOf = ({ start }) =>
    comments.find(({ value, end }) => value.startsWith('*') && end + source.slice(end).search(/\S/) === start)
      ?.value;
  const reader = { isHidden, commentOf, read };

  function read(root) {
    const references = [];
    const omitted = [...comments];
    (function visit(node) {
      if (node !== root && isHidden(node)) return omitted.push(node);
      const reference =
        node.typeName ?? node.exprName ?? node.superClass ?? node.expression ?? node.qualifier;
      if (reference) references.push(lookup((reference.left ?? reference).name, node.source));
      // Moving a file must not change the text of `import('./file.ts').Type`.
      if (node.qualifier && node.source.value.startsWith('.'))
        omitted.push({ start: node.start, end: node.qualifier.start });
      for (const child of Object.values(node)) if (child && typeof child === 'object') visit(child);
    })(root);
    return { text: textWithout(source, root, omitted), references };
  }

  function declare(name, node, statement) {
    // Overloads and merged declarations share a name.
    const declaration = locals.get(name)?.() ?? { name, syntax: [], reader };
    declaration.syntax.push({ statement, node });
    locals.set(name, () => declaration);
  }

  /** Records one name of an `import { … }` or an `export { … }`. */
  function link({ local, imported, exported }, from) {
    if (exported) exports.set(nameOf(exported), lookup(nameOf(local), from));
    else locals.set(local.name, lookup(imported ? nameOf(imported) : 'default', from));
  }

  /** `export * from …` or `export * as name from …` */
  function exportAll({ source: from, exported }) {
    for (const [name, target] of load(from))
      exports.set(exported ? `${nameOf(exported)}.${name}` : name, target);
  }

  for (const statement of program.body) {
    const { type, source: from, specifiers = [] } = statement;
    const node = statement.declaration ?? statement;
    for (const specifier of specifiers) link(specifier, from);
    for (const { id } of node.declarations ?? (node.id ? [node] : [])) {
      declare(nameOf(id), node, statement);
      if (type === 'ExportNamedDeclaration') exports.set(id.name, lookup(id.name));
    }
    if (type === 'ExportDefaultDeclaration') exports.set('default', lookup((node.id ?? node).name));
    if (type === 'ExportAllDeclaration') exportAll(statement);
  }
  return exports;
}

function textWithout(source, { start, end }, ranges) {
  const characters = source.split('');
  for (const range of ranges) characters.fill('', range.start, range.end);
  return characters
    .slice(start, end)
    .join('')
    .replace(/^declare /, '')
    .replace(/\s+\n/g, '\n')
    .replace(/\(\n */g, '(') // The compiler breaks the line around the comment of a parameter.
    .replace(/,\n */g, ', ');
}
