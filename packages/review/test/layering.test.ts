/** Checks the imports against the layers in `src/README.md`. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const SRC = fileURLToPath(new URL('../src/', import.meta.url));

/** The top layer first. A module may import from its own entry, and from the rows below. */
const LAYERS = [
  ['main'],
  ['program'],
  ['report'],
  ['scan'],
  ['review', 'silence', 'diagram-command'],
  ['inventory', 'finding'],
  ['rules'],
  ['analysis/interpreter'],
  ['analysis/symbols'],
  ['analysis/redis'],
  ['analysis/values'],
  ['candidates'],
  ['files'],
  ['syntax'],
  ['multimap', 'own-files', 'report-file', 'timeout', 'vocabulary'],
].flatMap((names, depth) => names.map((name) => ({ name, depth })));

const layerOf = (module: string) => LAYERS.find(({ name }) => `${module}/`.startsWith(`${name}/`));

/** Those of types count too. */
function importsOf(module: string): string[] {
  const text = readFileSync(join(SRC, `${module}.ts`), 'utf8');
  return [...text.matchAll(/(?:from|import)\s*\(?'(\.[^']+)\.ts'/g)].map(([, path = '']) =>
    join(dirname(module), path),
  );
}

function forbidden(module: string, imports: readonly string[]): string[] {
  const from = layerOf(module);
  if (from === undefined) return [`${module} is in no layer: add it to this test and to src/README.md`];
  const isForbidden = (to = from) => to !== from && to.depth <= from.depth;
  return imports.filter((target) => isForbidden(layerOf(target))).map((target) => `${module} → ${target}`);
}

test('no import points upwards', () => {
  const modules = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => file.replace(/\.ts$/, ''));
  expect(importsOf('rules/judge')).toContain('analysis/interpreter/interpreter');
  expect(modules.flatMap((module) => forbidden(module, importsOf(module)))).toEqual([]);
});

test.for([
  ['analysis/values/builtins', 'analysis/redis/command'],
  ['analysis/symbols/callee', 'analysis/interpreter/calls'],
  ['candidates/patterns', 'analysis/values/event'],
  ['rules/judge', 'inventory/sites'],
] as const)('rejects an import from %s to %s', ([module, target]) => {
  expect(forbidden(module, [target])).toEqual([`${module} → ${target}`]);
});

test('rejects a module outside the layers', () => {
  expect(forbidden('analysis/stray', [])).toEqual([expect.stringContaining('is in no layer')]);
});
