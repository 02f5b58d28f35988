// Writes packages/review/grammars/: of the parsers' packages (80 MB, most of it for other languages and machines) only the files that the reviewer loads.
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const folder = fileURLToPath(new URL('../packages/review/', import.meta.url));
const require = createRequire(join(folder, 'package.json'));
const from = (name) => dirname(require.resolve(`${name}/package.json`));
const most = join(from('@vscode/tree-sitter-wasm'), 'wasm');
const own = (language) => from(`@tree-sitter-grammars/tree-sitter-${language}`);

const FILES = {
  javascript: join(most, 'tree-sitter-javascript.wasm'),
  typescript: join(most, 'tree-sitter-typescript.wasm'),
  tsx: join(most, 'tree-sitter-tsx.wasm'),
  python: join(most, 'tree-sitter-python.wasm'),
  java: join(most, 'tree-sitter-java.wasm'),
  go: join(most, 'tree-sitter-go.wasm'),
  php: join(most, 'tree-sitter-php.wasm'),
  ruby: join(most, 'tree-sitter-ruby.wasm'),
  csharp: join(most, 'tree-sitter-c-sharp.wasm'),
  kotlin: join(own('kotlin'), 'tree-sitter-kotlin.wasm'),
  lua: join(own('lua'), 'tree-sitter-lua.wasm'),
};

mkdirSync(join(folder, 'grammars'), { recursive: true });
for (const [language, file] of Object.entries(FILES)) {
  const to = join(folder, 'grammars', `${language}.wasm`);
  if (!existsSync(to)) copyFileSync(file, to);
}

// The grammars are published with the reviewer, so their licences go with them.
const LICENCES = {
  'tree-sitter-wasm': join(most, '../LICENSE'),
  kotlin: join(own('kotlin'), 'LICENSE'),
  lua: join(own('lua'), 'LICENSE.md'),
};
for (const [name, file] of Object.entries(LICENCES))
  copyFileSync(file, join(folder, 'grammars', `LICENSE-${name}.txt`));
