// The declarations that the package ships: those of the compiler that an entry point can reach. TypeScript
// lets an ES module import CommonJS declarations, but not the reverse, so `import` and `require` share one
// .d.cts of each module. Only the entry points, and the modules that depend on a peer dependency's types,
// also get a .d.ts: a peer may have different types for `import`.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { parseSync } from 'rolldown/utils';

/**
 * @typedef {{ start: number, end: number, value: string, target: string | undefined }} Import
 *   The string literal of an import or a re-export. `target` is the module, unless it is in another package.
 * @typedef {{ text: string, imports: Import[] }} Module
 */

/**
 * @param {string} dist The compiler's output folder.
 * @param {string[]} entries Modules, by their path in that folder without an extension.
 * @returns {Map<string, string>} The text of each declaration file, by its path.
 */
export function bundleTypes(dist, entries) {
  // A loop over a Set also visits the members that it adds.
  const reachable = new Set(entries);
  const modules = new Map();
  for (const name of reachable) {
    modules.set(name, readModule(dist, name));
    for (const { target } of modules.get(name).imports) if (target) reachable.add(target);
  }

  const importers = (isMatch) => [...reachable].filter((name) => modules.get(name).imports.some(isMatch));
  const esModules = new Set([...entries, ...importers(isPeer)]);
  for (const name of esModules)
    for (const importer of importers(({ target }) => target === name)) esModules.add(importer);

  const files = new Map();
  for (const [name, module] of modules) {
    files.set(`${name}.d.cts`, withExportAssignment(textOf(module, new Set())));
    if (esModules.has(name)) files.set(`${name}.d.ts`, textOf(module, esModules));
  }
  return files;
}

/** @type {(one: Import) => boolean} */
const isPeer = ({ target, value }) => !target && !value.startsWith('node:');

/** @type {(dist: string, name: string) => Module} */
function readModule(dist, name) {
  const file = `${dist}/${name}.d.ts`;
  const text = readFileSync(file, 'utf8').replace(/^\/\/# sourceMappingURL.*$/m, '');
  const { program, errors } = parseSync(file, text);
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`);
  const imports = sourcesIn(program).map(({ start, end, value }) => {
    const path = posix.join(name, '..', value.replace(/\.[jt]s$/, ''));
    return { start, end, value, target: value.startsWith('.') ? path : undefined };
  });
  return { text, imports };
}

function sourcesIn(node) {
  if (node === null || typeof node !== 'object') return [];
  return [...(node.source ? [node.source] : []), ...Object.values(node).flatMap(sourcesIn)];
}

/**
 * In the result, the imports of `esModules` lead to a .d.ts, and the others to a .d.cts.
 *
 * @type {(module: Module, esModules: Set<string>) => string}
 */
function textOf({ text, imports }, esModules) {
  return imports
    .filter(({ target }) => target)
    .sort((a, b) => b.start - a.start)
    .reduce((result, { start, end, value, target }) => {
      const path = value.replace(/\.[jt]s$/, esModules.has(target) ? '.js' : '.cjs');
      return `${result.slice(0, start)}'${path}'${result.slice(end)}`;
    }, text);
}

/**
 * `require()` returns the export 'module.exports' if there is one. TypeScript 5 only understands that as
 * `export =`.
 */
function withExportAssignment(text) {
  const [, name] = /(\w+) as ['"]module\.exports['"]/.exec(text) ?? [];
  return name === undefined ? text : `${text.replace(/^export .*\n/gm, '')}\nexport = ${name};\n`;
}
