// Types for CommonJS users: a copy of each declaration of the library as .d.cts. `require()` loads the same
// ES modules there (Node 20.19 and later), but TypeScript does not let CommonJS import the .d.ts of an ES
// module.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';

const dist = new URL('../packages/holdfast/dist/', import.meta.url);

/** Skips unchanged files, so that a concurrent compiler does not read them half-written. */
function writeIfChanged(file, text) {
  if (!existsSync(file) || readFileSync(file, 'utf8') !== text) writeFileSync(file, text);
}

/**
 * `require()` returns the export 'module.exports' if there is one. TypeScript 5 only understands that as
 * `export =`.
 */
function withExportAssignment(text) {
  const [, name] = /(\w+) as ['"]module\.exports['"]/.exec(text) ?? [];
  return name === undefined ? text : `${text.replace(/^export .*\n/gm, '')}\nexport = ${name};\n`;
}

for (const file of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
  if (!file.endsWith('.d.ts')) continue;
  const text = readFileSync(new URL(file, dist), 'utf8').replace(/(['"]\.[^'"]*)\.[jt]s(['"])/g, '$1.cjs$2');
  writeIfChanged(
    new URL(file.replace(/\.d\.ts$/, '.d.cts'), dist),
    withExportAssignment(text.replace(/^\/\/# sourceMappingURL.*$/m, '')),
  );
}
