// Writes the grammars that the reviewer loads into packages/review/grammars/, with their licences. Their
// packages are 170 MB, mostly for other languages and platforms. These files are 18 MB, and 1 MB with Brotli.
// The reviewer uses web-tree-sitter because @ast-grep/napi needs 166 MB and install scripts. When you update
// @vscode/tree-sitter-wasm, check the copyright notices below.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { brotliCompress, constants } from 'node:zlib';
import { licenceFile, licenceOf } from './licences.mjs';
import { syncFolder } from './sync-folder.mjs';
import { isUpToDate, markUpToDate } from './up-to-date.mjs';

const at = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const require = createRequire(at('packages/review/package.json'));
const from = (name) => dirname(require.resolve(`${name}/package.json`));
const VSCODE = from('@vscode/tree-sitter-wasm');
const CSHARP = from('tree-sitter-c-sharp');
const KOTLIN = from('@tree-sitter-grammars/tree-sitter-kotlin');
const LUA = from('@tree-sitter-grammars/tree-sitter-lua');

const FILES = {
  javascript: join(VSCODE, 'wasm/tree-sitter-javascript.wasm'),
  typescript: join(VSCODE, 'wasm/tree-sitter-typescript.wasm'),
  tsx: join(VSCODE, 'wasm/tree-sitter-tsx.wasm'),
  python: join(VSCODE, 'wasm/tree-sitter-python.wasm'),
  java: join(VSCODE, 'wasm/tree-sitter-java.wasm'),
  go: join(VSCODE, 'wasm/tree-sitter-go.wasm'),
  php: join(VSCODE, 'wasm/tree-sitter-php.wasm'),
  ruby: join(VSCODE, 'wasm/tree-sitter-ruby.wasm'),
  // The copy in VS Code's package predates C# 12.
  csharp: join(CSHARP, 'tree-sitter-c_sharp.wasm'),
  kotlin: join(KOTLIN, 'tree-sitter-kotlin.wasm'),
  lua: join(LUA, 'tree-sitter-lua.wasm'),
};

/**
 * VS Code's package has only Microsoft's notice, so these are those of the grammars that it is built from.
 * All have the MIT licence. Compare them with those packages' LICENSE files when you update it.
 */
const COPYRIGHTS = {
  'tree-sitter-go': ['2014 Max Brunsfeld'],
  'tree-sitter-java': ['2017 Ayman Nadeem'],
  'tree-sitter-javascript': ['2014 Max Brunsfeld'],
  'tree-sitter-php': [
    '2017 Josh Vera, GitHub',
    '2019 Max Brunsfeld, Amaan Qureshi, Christian Frøystad, Caleb White',
  ],
  'tree-sitter-python': ['2016 Max Brunsfeld'],
  'tree-sitter-ruby': ['2016 Rob Rix'],
  'tree-sitter-typescript': ['2017 Max Brunsfeld'],
};

/** @returns {string} */
function licences() {
  const [mit] = /^Permission is hereby granted.*/ms.exec(readFileSync(at('LICENSE'), 'utf8'));
  const builtByVsCode = Object.entries(COPYRIGHTS).map(
    ([name, notices]) =>
      `${name} (MIT)\n\n${notices.map((one) => `Copyright (c) ${one}\n`).join('')}\n${mit}`,
  );
  return licenceFile([...[VSCODE, CSHARP, KOTLIN, LUA].map(licenceOf), ...builtByVsCode]);
}

/** Every `npm ci` compresses them. Quality 9 would take four times as long, and save 4 %. */
const BROTLI = { params: { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 24 } };

/** @returns {Promise<void>} */
export async function writeGrammars() {
  const folder = at('packages/review/grammars');
  const grammars = Object.entries(FILES).map(([language, source]) => [`${language}.wasm.br`, source]);
  const outputs = [...grammars.map(([name]) => name), 'LICENSES.txt'].map((name) => join(folder, name));
  const inputs = [
    ...Object.values(FILES),
    ...['package-lock.json', 'scripts/build/grammars.mjs', 'scripts/build/licences.mjs'].map(at),
  ];
  if (isUpToDate(outputs, inputs)) return;

  const compressed = await Promise.all(
    grammars.map(async ([name, source]) => [
      name,
      await promisify(brotliCompress)(readFileSync(source), BROTLI),
    ]),
  );
  syncFolder(folder, new Map([...compressed, ['LICENSES.txt', licences()]]));
  markUpToDate(outputs);
}
