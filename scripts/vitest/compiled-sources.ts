/**
 * Lets Node load what `tsc` has emitted wherever a test imports a source file. Otherwise vitest transforms
 * the library once per project, and sends it to every worker module by module.
 */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Plugin } from 'vite';

const SOURCE_FILE = /^(.*\/(?:packages|examples)\/[^/]+)\/src\/(.+)\.ts$/;

/** The files that vitest has to leave to Node. */
export const COMPILED_FILES: RegExp = /\/(packages|examples)\/[^/]+\/dist\//;

export function compiledSources(): Plugin {
  return {
    name: 'compiled-sources',
    enforce: 'pre',
    resolveId(id, importer) {
      if (importer === undefined || !id.startsWith('.')) return undefined;
      const source = resolve(dirname(importer), id);
      const [, workspace, module] = SOURCE_FILE.exec(source) ?? [];
      const compiled = `${workspace}/dist/${module}.js`;
      // The recipes are not compiled, and `tsc` leaves the output of a deleted file behind.
      return workspace && existsSync(source) && existsSync(compiled) ? compiled : undefined;
    },
  };
}
