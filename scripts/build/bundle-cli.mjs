// Writes packages/cli/bundle/ from the compiled files: one module per subcommand, with the CLI's dependencies
// but without the library, whose own bundle it imports. `holdfast run` should add at most 150 ms to Node's
// own startup time (`npm run start-cost`).
import { rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { fileURLToPath } from 'node:url';
import { bundleName, CLI_ENTRY, ENTRIES } from './entries.mjs';
import { inAscii } from './in-ascii.mjs';
import { bundledLicences } from './licences.mjs';
import { filesIn, isUpToDate } from './up-to-date.mjs';

const at = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const bundle = at('packages/cli/bundle');

/** The file of the library's bundle that an import of the CLI stands for, if any. */
function libraryFile(id) {
  if (id.endsWith(`/${CLI_ENTRY}.js`)) return CLI_ENTRY;
  const entry = id.replace(/^holdfast/, '.');
  return entry !== id && entry in ENTRIES ? bundleName(entry) : undefined;
}

/**
 * Imports the library by a relative path, because package managers do not agree on how to link the package to
 * its own folder.
 */
const sharedLibrary = {
  name: 'shared-library',
  resolveId(id) {
    const file = libraryFile(id);
    return file && { id: `../../holdfast/bundle/${file}.js`, external: true };
  },
};

/**
 * Gets Node's modules without `import`, which reads every export, and so loads all that they would load lazily:
 * Web Crypto for `node:crypto`, the streams for `node:fs`, and so on.
 */
const lazyBuiltins = {
  name: 'lazy-builtins',
  resolveId: (id, _, { kind }) =>
    kind === 'import-statement' && isBuiltin(id) && id !== 'node:module' ? `\0builtin:${id}` : undefined,
  load: (id) =>
    id.startsWith('\0builtin:')
      ? `module.exports = process.getBuiltinModule('${id.slice('\0builtin:'.length)}');`
      : undefined,
};

const inputs = [
  ...['cli', 'holdfast'].flatMap((name) => filesIn(at(`packages/${name}/dist`), '.js')),
  ...['bundle-cli', 'entries', 'in-ascii', 'licences'].map((name) => at(`scripts/build/${name}.mjs`)),
  at('package-lock.json'),
];
if (!isUpToDate([`${bundle}/main.js`, `${bundle}/LICENSES.txt`], inputs)) {
  const { rolldown } = await import('rolldown');
  rmSync(bundle, { recursive: true, force: true });
  const build = await rolldown({
    input: { main: at('packages/cli/dist/main.js') },
    platform: 'node',
    makeAbsoluteExternalsRelative: false,
    logLevel: 'warn',
    plugins: [sharedLibrary, lazyBuiltins, inAscii],
  });
  const { output } = await build.write({
    dir: bundle,
    format: 'esm',
    comments: false,
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  });
  writeFileSync(`${bundle}/LICENSES.txt`, bundledLicences(output));
  await build.close();
}
