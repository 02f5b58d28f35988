// Writes packages/cli/bundle/ from the compiled files: one module per subcommand, with the CLI's dependencies
// but without the library, whose own bundle it imports. `holdfast run` should add at most 150 ms to Node's
// own startup time (`npm run start-cost`).
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { bundleName, CLI_ENTRY, ENTRIES } from './entries.mjs';
import { inAscii } from './in-ascii.mjs';

const at = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const bundle = at('packages/cli/bundle');

function newestMtime(folder) {
  const files = readdirSync(folder, { recursive: true }).filter((file) => file.endsWith('.js'));
  return Math.max(0, ...files.map((file) => statSync(`${folder}/${file}`).mtimeMs));
}

/** The licences of the bundled packages must ship with the bundle. */
function licences(output) {
  const modules = output.flatMap(({ moduleIds = [] }) => moduleIds);
  const folders = modules.map((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0]);
  const texts = [...new Set(folders)]
    .filter((folder) => folder !== undefined)
    .map((folder) => {
      const { name, version, license } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
      const file = readdirSync(folder).find((one) => /^licen[cs]e/i.test(one));
      const text = file === undefined ? '' : readFileSync(`${folder}/${file}`, 'utf8').trim();
      return `${name} ${version} (${license})\n\n${text}\n`;
    });
  return texts.sort().join('\n----\n\n');
}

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

const sources = [at('packages/cli/dist'), at('packages/holdfast/dist')].map(newestMtime);
const buildInputs = [
  'package-lock.json',
  'scripts/bundle-cli.mjs',
  'scripts/entries.mjs',
  'scripts/in-ascii.mjs',
].map((file) => statSync(at(file)).mtimeMs);
const builtAt = existsSync(`${bundle}/main.js`) ? statSync(`${bundle}/main.js`).mtimeMs : 0;
if (builtAt <= Math.max(...sources, ...buildInputs)) {
  rmSync(bundle, { recursive: true, force: true });
  const build = await rolldown({
    input: { main: at('packages/cli/dist/main.js') },
    platform: 'node',
    makeAbsoluteExternalsRelative: false,
    logLevel: 'warn',
    plugins: [sharedLibrary, inAscii],
  });
  const { output } = await build.write({
    dir: bundle,
    format: 'esm',
    comments: false,
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  });
  writeFileSync(`${bundle}/LICENSES.txt`, licences(output));
  await build.close();
}
