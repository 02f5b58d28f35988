// Bundles the compiled library into a few files, since resolving a hundred modules would dominate the import
// time. The output is ASCII without comments (the declarations have them), and is not minified.
// Entry points share their modules, and so their state. The declarations go into bundle/types/.
import { utimesSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { bundleTypes } from './bundle-types.mjs';
import { bundleName, CLI_ENTRY, ENTRIES } from './entries.mjs';
import { inAscii } from './in-ascii.mjs';
import { syncFolder } from './sync-folder.mjs';

const root = fileURLToPath(new URL('../../packages/holdfast/', import.meta.url));
const entries = Object.fromEntries(
  Object.entries(ENTRIES).map(([entry, module]) => [bundleName(entry), `${root}dist/${module}.js`]),
);
const FORMATS = [
  { format: 'esm', extension: 'js', input: { ...entries, [CLI_ENTRY]: `${root}dist/${CLI_ENTRY}.js` } },
  { format: 'cjs', extension: 'cjs', input: entries },
];

const isInternal = (id) => id.startsWith('.') || id.startsWith(`${root}dist`);
const isCore = (id) =>
  !/\/(integrations|admin|bullmq)\//.test(id.slice(root.length)) && !id.endsWith(`${CLI_ENTRY}.js`);

const files = new Map();
for (const { format, extension, input } of FORMATS) {
  const build = await rolldown({
    input,
    platform: 'node',
    // Clients and frameworks are peer dependencies.
    external: (id) => !isInternal(id),
    plugins: [inAscii],
    checks: { pluginTimings: false },
  });
  const { output } = await build.generate({
    format,
    exports: 'named',
    // Matches what Node returns for `require` of an ES module.
    footer: ({ exports }) =>
      format === 'cjs' && exports.includes('module.exports')
        ? "module.exports = exports['module.exports'];"
        : '',
    comments: false,
    // Stable names keep old and new chunks compatible during a build.
    minifyInternalExports: false,
    entryFileNames: `[name].${extension}`,
    chunkFileNames: `shared-[name].${extension}`,
    codeSplitting: {
      // One file for what `holdfast/lock` needs, and one for the rest of `holdfast`, however many entries
      // there are.
      groups: [
        { name: 'locks', test: /lock-entry\.js$/, priority: 1 },
        { name: 'library', test: isCore },
      ],
    },
  });
  await build.close();
  for (const { fileName, code } of output) files.set(fileName, code);
}
for (const [path, text] of bundleTypes(`${root}dist`, Object.values(ENTRIES)))
  files.set(`types/${path}`, text);
syncFolder(`${root}bundle`, files);
// The folder's time tells current-lua.ts when the build ran, even if no file has changed.
utimesSync(`${root}bundle`, new Date(), new Date());
