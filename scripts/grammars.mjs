// Copies the grammars that the reviewer loads into packages/review/grammars/. Their packages are 170 MB,
// mostly for other languages and platforms.
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const folder = fileURLToPath(new URL('../packages/review/', import.meta.url));
const require = createRequire(join(folder, 'package.json'));
const from = (name) => dirname(require.resolve(`${name}/package.json`));
const vscode = join(from('@vscode/tree-sitter-wasm'), 'wasm');
const standalone = (language) => from(`@tree-sitter-grammars/tree-sitter-${language}`);

const FILES = {
  javascript: join(vscode, 'tree-sitter-javascript.wasm'),
  typescript: join(vscode, 'tree-sitter-typescript.wasm'),
  tsx: join(vscode, 'tree-sitter-tsx.wasm'),
  python: join(vscode, 'tree-sitter-python.wasm'),
  java: join(vscode, 'tree-sitter-java.wasm'),
  go: join(vscode, 'tree-sitter-go.wasm'),
  php: join(vscode, 'tree-sitter-php.wasm'),
  ruby: join(vscode, 'tree-sitter-ruby.wasm'),
  // The copy in VS Code's package predates C# 12.
  csharp: join(from('tree-sitter-c-sharp'), 'tree-sitter-c_sharp.wasm'),
  kotlin: join(standalone('kotlin'), 'tree-sitter-kotlin.wasm'),
  lua: join(standalone('lua'), 'tree-sitter-lua.wasm'),
};

mkdirSync(join(folder, 'grammars'), { recursive: true });
for (const [language, file] of Object.entries(FILES)) {
  const to = join(folder, 'grammars', `${language}.wasm`);
  if (!existsSync(to) || !readFileSync(to).equals(readFileSync(file))) copyFileSync(file, to);
}

// The grammars are published with the reviewer, so their licences go with them.
const LICENCES = {
  'tree-sitter-wasm': join(vscode, '../LICENSE'),
  csharp: join(from('tree-sitter-c-sharp'), 'LICENSE'),
  kotlin: join(standalone('kotlin'), 'LICENSE'),
  lua: join(standalone('lua'), 'LICENSE.md'),
};
for (const [name, file] of Object.entries(LICENCES))
  copyFileSync(file, join(folder, 'grammars', `LICENSE-${name}.txt`));
